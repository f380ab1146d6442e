using Konsul.Mesh.Discovery;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Keys;
using Konsul.Mesh.Server.Replication;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>Creates, publishes and rotates the CA's roots.</summary>
internal sealed class RootsModule(ServerContext server, CaModule ca, Keyring keys, DiscoveryService discovery, Func<IPrimaryCa?> primary)
{
    public BundlePropagation Propagation { get; } =
        new(server.State, ca.Authority, discovery, c => server.CallPeersAsync(PeerCallKind.GetTrustReport, default, c));

    public RootPublisher Publisher { get; } = new(server.State, ca.Authority, keys, primary, server.Time, server.Logger<RootPublisher>());

    public void Map()
    {
        var metrics = server.Parts.Mesh.Ca;
        server.Own(metrics.ObserveRootExpiry(() => ca.Authority.IsOpen ? ca.Issuer.RootNotAfter - server.Time.GetUtcNow() : null));
        server.Own(new CaStateMetrics(server.State, ca.Certificate, metrics, server.Time));
        server.Map(new CaEndpoints(server.State, Publisher, Propagation, server.Settings.Ca, server.Time));
        server.PeerCalls.Add(PeerCallKind.GetTrustReport, _ => Propagation.Own().ToJson());
    }

    public RootRotation Open(Func<string, bool, CancellationToken, Task<bool>> isTrustedRemotely) => server.Own(new RootRotation(
        server.State, ca.Authority, Publisher, new RootRepair(server.State, ca.Authority, Publisher, keys, server.Logger<RootRepair>()),
        Propagation, ca.Settings, isTrustedRemotely, server.Time, server.Logger<RootRotation>()));

    public CaBootstrap CreateBootstrap(Func<bool> isAlone, PeerKeyLookup peerKeys) =>
        new(server.State, keys, ca.Settings, primary, isAlone, peerKeys, server.Time, server.Logger<CaBootstrap>());
}
