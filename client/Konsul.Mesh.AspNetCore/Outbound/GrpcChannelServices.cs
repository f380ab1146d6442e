using Grpc.Net.Client;
using Grpc.Net.Client.Balancer;
using Konsul.Mesh.AspNetCore.Runtime;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>The services of a gRPC channel that leaves its connections to the mesh.</summary>
internal sealed class GrpcChannelServices(IServiceProvider? inner, Uri? dnsService) : IServiceProvider
{
    /// <summary>Does nothing if the channel has no mesh to reach, or manages its own connections.</summary>
    /// <param name="findDnsService">See <see cref="GrpcClients.FindDnsService"/>.</param>
    public static void AddTo(GrpcChannelOptions options, Func<Uri?>? findDnsService = null)
    {
        if (options.HttpHandler is { } chain && HandlerChain.Contains<MeshRouter>(chain) && !GrpcClients.HasOwnConnections(chain))
        {
            options.ServiceProvider = new GrpcChannelServices(options.ServiceProvider, findDnsService?.Invoke());
        }
    }

    public object? GetService(Type serviceType)
    {
        if (dnsService is not null && serviceType == typeof(IEnumerable<ResolverFactory>))
        {
            return new ResolverFactory[] { new NameKeepingResolver(dnsService) };
        }

        return PassiveSubchannels.As(serviceType) ?? inner?.GetService(serviceType);
    }

    /// <summary>DNS would replace the service's name with the plaintext addresses of its instances.</summary>
    private sealed class NameKeepingResolver(Uri service) : ResolverFactory
    {
        public override string Name => GrpcClients.DnsScheme;

        public override Resolver Create(ResolverOptions options)
        {
            var port = service.IsDefaultPort ? options.DefaultPort : service.Port;
            return new StaticResolverFactory(_ => [new BalancerAddress(service.Host, port)]).Create(options);
        }
    }
}
