using System.Collections.Concurrent;
using System.Net;
using Google.Protobuf;
using Grpc.Core;
using Konsul.Mesh.Ca;
using Konsul.Mesh.Discovery;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.V1;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;

namespace Konsul.Mesh.Settings.Tests.Harness;

/// <summary>
/// The gRPC ports through which apps with the library get their certificates and configuration. All meshes share one for each CA and
/// datacenter, because a whole server for each cell would take too long. An app's token selects its identity and its mesh.
/// </summary>
internal sealed class LibraryServers : IAsyncDisposable
{
    private readonly ConcurrentDictionary<SpiffeId, Lazy<Task<WebApplication>>> _hosts = new();
    private readonly ConcurrentDictionary<string, Member> _members = new();

    /// <returns>The address for the app's setting Server.</returns>
    public async Task<string> AdmitAsync(string token, CertFactory certs, SpiffeId identity, DiscoveryService discovery)
    {
        _members[token] = new Member(identity, discovery);
        var server = SpiffeId.ForServer(certs.TrustDomain, identity.Datacenter!);
        var host = await _hosts.GetOrAdd(server, _ => new(() => StartAsync(certs, server))).Value;
        return new Uri(host.Urls.Single()).Authority;
    }

    public void Remove(string token) => _members.TryRemove(token, out _);

    public async ValueTask DisposeAsync()
    {
        foreach (var host in _hosts.Values)
            await (await host.Value).DisposeAsync();
    }

    private async Task<WebApplication> StartAsync(CertFactory certs, SpiffeId server)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, listener =>
        {
            listener.Protocols = HttpProtocols.Http2;
            listener.UseHttps(certs.Leaf(server));
        }));
        builder.Services.AddRoutingCore().AddGrpc();
        var host = builder.Build();
        host.MapGrpcService(Certificates.BindService(new Signer(this, certs)));
        host.MapGrpcService(Wire.V1.Discovery.BindService(new StreamRouter(this)));
        await host.StartAsync();
        return host;
    }

    private Member MemberOf(ServerCallContext call) => _members[call.RequestHeaders.GetValue("x-consul-token")!];

    private sealed record Member(SpiffeId Identity, DiscoveryService Discovery);

    private sealed class Signer(LibraryServers servers, CertFactory certs) : Certificates.CertificatesBase
    {
        private IEnumerable<ByteString> Roots => certs.Bundle.Roots.Select(root => ByteString.CopyFrom(root.Span));

        public override Task<TrustBundleResponse> GetTrustBundle(TrustBundleRequest request, ServerCallContext context) =>
            Task.FromResult(new TrustBundleResponse { TrustDomain = certs.TrustDomain.Name, Roots = { Roots } });

        public override Task<SignResponse> Sign(SignRequest request, ServerCallContext context)
        {
            var signed = certs.Authority.Sign(
                request.Csr.Memory, servers.MemberOf(context).Identity, LeafPolicy.Default, DateTimeOffset.UtcNow);
            var chain = signed.Certificate!.Chain.Select(certificate => ByteString.CopyFrom(certificate.Span));
            return Task.FromResult(new SignResponse { TrustDomain = certs.TrustDomain.Name, Chain = { chain }, Roots = { Roots } });
        }
    }

    private sealed class StreamRouter(LibraryServers servers) : Wire.V1.Discovery.DiscoveryBase
    {
        public override Task StreamDeltas(
            IAsyncStreamReader<DeltaRequest> requestStream, IServerStreamWriter<DeltaResponse> responseStream, ServerCallContext context) =>
            servers.MemberOf(context).Discovery.StreamDeltas(requestStream, responseStream, context);
    }
}
