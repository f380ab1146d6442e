using Konsul.Mesh.Discovery;
using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Issuers;
using Konsul.Mesh.Server.Features.Keys;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.Server.Scheduling;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>Creates, publishes and rotates the CA's roots.</summary>
internal sealed class RootsModule(
    ServerContext server, CaModule ca, Keyring keys, IDataCipher cipher, DiscoveryService discovery, Func<IPrimaryCa?> primary)
{
    private readonly IssuerChoice _issuers = new(server.State, server.Settings.Ca.Issuer, cipher);

    public BundlePropagation Propagation { get; } =
        new(server.State, ca.Authority, discovery, c => server.CallPeersAsync(PeerCallKind.GetTrustReport, default, c));

    public RootPublisher Publisher { get; } = new(server.State, ca.Authority, keys, primary, server.Time, server.Logger<RootPublisher>());

    private IssuerAdoption Adoption => field ??= new(server.State, Publisher, keys, server.Time);

    public void Map()
    {
        var metrics = server.Parts.Mesh.Ca;
        server.Own(metrics.ObserveRootExpiry(() => ca.Authority.IsOpen ? ca.Issuer.RootNotAfter - server.Time.GetUtcNow() : null));
        server.Own(new CaStateMetrics(server.State, ca.Certificate, metrics, server.Time));
        var changes = new CaChanges(Publisher, _issuers, Adoption, primary);
        server.Map(new CaEndpoints(server.State, Publisher, changes, _issuers, Propagation, server.Settings.Ca, server.Time));
        server.PeerCalls.Add(PeerCallKind.GetTrustReport, _ => Propagation.Own().ToJson());
    }

    public RootRotation Open(Func<string, CancellationToken, Task<bool>> isTrustedRemotely) => server.Own(new RootRotation(
        server.State, ca.Authority, Publisher, new RootRepair(server.State, ca.Authority, Publisher, keys, server.Logger<RootRepair>()),
        Propagation, _issuers, ca.Settings, isTrustedRemotely, server.Time, server.Logger<RootRotation>()));

    /// <summary>Call once the CA is open.</summary>
    public void FollowIssuer()
    {
        var log = server.Logger<IssuerFollower>();
        var follower = new IssuerFollower(server.State, _issuers, Adoption, ca.Settings, primary, server.Time, log);
        server.Own(new PeriodicTask("Cannot check the CA issuer", follower.FollowAsync, IssuerFollower.Tick, server.Time, log)).Start();
    }

    public CaBootstrap CreateBootstrap(Func<bool> isAlone, PeerKeyLookup peerKeys) => new(
        server.State, keys, ca.Settings, primary, isAlone, peerKeys, _issuers.FromOptions, Adoption, server.Time,
        server.Logger<CaBootstrap>());
}
