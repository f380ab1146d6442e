using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Keys;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>Issues leaf certificates, including the server's own.</summary>
internal sealed class CaModule
{
    private readonly ServerContext _server;

    public CaModule(ServerContext server, Keyring keys)
    {
        _server = server;
        var (time, random) = (server.Time, server.Parts.Random);
        Authority = server.Own(new CaManager(server.State, keys, time, server.Logger<CaManager>()));
        var limiter = new IssueLimiter(server.Settings.Ca.CsrMaxPerSecond, Environment.ProcessorCount * 2, time);
        Issuer = new LeafIssuer(Authority, server.Datacenter, Settings, limiter, server.Parts.Mesh.Ca, time, server.Logger<LeafIssuer>());
        Certificate = server.Own(new ServerCertificate(
            Issuer, AdvertisedAddress.SubjectNames(server.Settings), random, time, server.Logger<ServerCertificate>()));
        PeerIdentity = server.Own(
            new ServerPeerIdentity(Issuer, Authority, server.Staleness, random, time, server.Logger<ServerPeerIdentity>()));
    }

    public CaManager Authority { get; }

    public LeafIssuer Issuer { get; }

    public ServerCertificate Certificate { get; }

    public ServerPeerIdentity PeerIdentity { get; }

    public CaSettings Settings() => _server.Settings.Ca.With(_server.State.View.Ca?.Config);

    public void Map()
    {
        var state = _server.State;
        var leaves = _server.Own(new LeafStore(
            Issuer, _server.Timers, () => state.View.Index, _server.Parts.Random, _server.Time, _server.Clients.Closing));
        state.Changed += leaves.Follow;
        _server.Map(new ConnectEndpoints(state, _server.Queries, leaves, _server.Security));
    }
}
