using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.Server.Features.Fleet;
using Konsul.Mesh.Server.Replication;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>Traffic reports and taps.</summary>
internal sealed class TrafficModule
{
    private readonly ServerContext _server;

    public TrafficModule(ServerContext server, CallerIdentity callers, KeepaliveResponder keepalives)
    {
        _server = server;
        var (state, time) = (server.State, server.Time);
        var pace = new ReportPace(server.Settings.Traffic, () => server.Pace.IsVeryLarge, time);
        Store = new TrafficStore(server.Settings.Traffic, server.Datacenter, () => state.View, time) { Pace = pace };
        server.Own(new TrafficMetrics(server.Parts.Metrics) { Store = Store });
        var hub = new ReportHub(time);
        pace.Focused += hub.AnnouncePace;
        Replicator = new TrafficReplicator(Store, state, time, server.Logger<TrafficReplicator>());
        Reports = new TrafficService(Store, hub, Replicator, callers, keepalives, state, time, server.Logger<TrafficService>());
        server.Map(new TrafficEndpoints(Store, state), new TapEndpoints(hub, Replicator, state, time, server.Clients.Closing));
        var rateLimits = new RateLimitEndpoints(hub, Replicator, state, time);
        server.Map(rateLimits);
        server.PeerCalls.Add(PeerCallKind.PollRateLimits, rateLimits.OnPoll);
        server.PeerCalls.Add(PeerCallKind.PullTraffic, Replicator.OnPull);
        server.PeerCalls.Add(PeerCallKind.CopyTraffic, Replicator.OnCopy);
        server.PeerCalls.Add(PeerCallKind.PollTap, hub.OnPoll);
    }

    public TrafficStore Store { get; }

    public TrafficService Reports { get; }

    private TrafficReplicator Replicator { get; }

    public Task StartAsync(CancellationToken cancellation)
    {
        Reports.Start();
        return _server.Own(Replicator).StartAsync(_server.Peers!, cancellation);
    }
}
