using Grpc.Net.Client;
using Grpc.Net.Client.Balancer;
using Konsul.Mesh.AspNetCore.Runtime;
using Microsoft.Extensions.DependencyInjection;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>The services of a gRPC channel that leaves its connections to the mesh.</summary>
internal sealed class GrpcChannelServices(IServiceProvider? inner, GrpcClients clients) : IServiceProvider
{
    /// <summary>Does nothing if the channel has no mesh to reach, or manages its own connections.</summary>
    public static void AddTo(GrpcChannelOptions options, GrpcClients clients)
    {
        if (options.HttpHandler is { } chain && HandlerChain.Contains<MeshRouter>(chain) && !GrpcClients.HasOwnConnections(chain))
        {
            options.ServiceProvider = new GrpcChannelServices(options.ServiceProvider, clients);
        }
    }

    public object? GetService(Type serviceType)
    {
        if (serviceType != typeof(IEnumerable<ResolverFactory>))
        {
            return PassiveSubchannels.As(serviceType) ?? inner?.GetService(serviceType);
        }

        // The channel takes the first factory for its scheme.
        var own = inner?.GetService<IEnumerable<ResolverFactory>>() ?? [];
        var dns = own.FirstOrDefault(factory => factory.Name == GrpcClients.DnsScheme) ?? new DnsResolverFactory(Timeout.InfiniteTimeSpan);
        return own.Prepend(new NameKeepingResolver(clients, dns));
    }

    /// <summary>DNS would replace a service's name with the plaintext addresses of its instances.</summary>
    private sealed class NameKeepingResolver(GrpcClients clients, ResolverFactory dns) : ResolverFactory
    {
        public override string Name => GrpcClients.DnsScheme;

        public override Resolver Create(ResolverOptions options)
        {
            if (clients.FindDnsService(options.Address) is not { } service)
            {
                return dns.Create(options);
            }

            var port = service.IsDefaultPort ? options.DefaultPort : service.Port;
            return new StaticResolverFactory(_ => [new BalancerAddress(service.Host, port)]).Create(options);
        }
    }
}
