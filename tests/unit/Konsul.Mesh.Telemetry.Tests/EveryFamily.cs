using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Metrics;

namespace Konsul.Mesh.Telemetry.Tests;

/// <summary>Puts a value into everything that <see cref="MeshMetrics"/> has.</summary>
internal static class EveryFamily
{
    public static void Fill(MetricRegistry registry)
    {
        var mesh = new MeshMetrics(registry);
        var labels = new TrafficLabels
        {
            Reporter = Reporter.Source,
            SourceService = "web",
            SourcePrincipal = "spiffe://d.konsul/ns/default/dc/dc1/svc/web",
            DestinationService = "api",
            DestinationSubset = "v2",
            DestinationDatacenter = "dc1",
            Protocol = "http",
        };
        mesh.Requests.For(labels).Record(200, ResponseFlag.None, TimeSpan.FromMilliseconds(3), 10, 2000);
        var tcp = mesh.Tcp.For(labels with { Protocol = "tcp" });
        tcp.Opened();
        tcp.Sent.Inc(10);
        tcp.Received.Inc(20);
        tcp.Closed(ResponseFlag.UF);
        var upstream = mesh.Upstreams.For("api.default.dc1");
        upstream.Active.Inc(1);
        upstream.Healthy.Set(2);
        upstream.ConnectFailures.Inc();
        upstream.ConnectDuration.Observe(0.001);
        mesh.Retries.Made("api.default.dc1").Inc();
        mesh.Mirrors.Sent("api.default.dc1").Inc();
        mesh.Mirrors.Dropped("api.default.dc1").Inc();
        mesh.Retries.Hedged("api.default.dc1").Inc();
        mesh.Retries.HedgesWon("api.default.dc1").Inc();
        mesh.Retries.Refused("api.default.dc1").Inc();
        mesh.Authorization.Allowed("i1", "web", "api").Inc();
        mesh.Authorization.Denied("", "x", "api").Inc();
        var limit = mesh.RateLimits.For("api", "per-client");
        limit.Allowed.Inc();
        limit.WithoutStore.Inc();
        limit.Leased.Observe(25);
        limit.Duration.Observe(0.000002);
        mesh.Redis.ObserveUp(() => true);
        mesh.Redis.ObserveConnections(() => 3);
        mesh.Sessions.ObserveActive(() => 7);
        mesh.Snapshot.ObserveConfig(() => ("prod/web", "0123456789abcdef"));
        mesh.Snapshot.ObserveRevisions(() => ("prod/web", ["release-12"]));
        mesh.Redis.Failures.Inc();
        mesh.Sessions.Begun.Inc();
        mesh.Redis.Duration.Observe(0.0002);
        mesh.Snapshot.Version.Set(12);
        mesh.Snapshot.RejectedOf("clusters").Inc();
        mesh.Snapshot.ObserveAge(() => TimeSpan.FromSeconds(5));
        mesh.Snapshot.ObserveIdentityExpiry(() => TimeSpan.FromHours(70));
        mesh.Ca.Issued.Inc();
        mesh.Ca.Rejected("bad_key").Inc();
        mesh.Ca.ObserveRootExpiry(() => TimeSpan.FromDays(3650));
        mesh.Log.ProposalDuration.Observe(0.0002);
        mesh.Log.Refused("no_leader").Inc();
        mesh.Log.ApplyDuration("kv_set").Observe(0.00001);
        mesh.Log.Observe(() => new LogReading
        {
            IsLeader = true,
            KnowsLeader = true,
            Term = 3,
            CommitIndex = 5,
            AppliedIndex = 5,
            LastIndex = ulong.MaxValue,
            LogBytes = 4096,
            OldestLogAge = TimeSpan.FromMinutes(1),
            Voters = 3,
            Learners = 1,
            Peers = [new PeerReading("00000000000000a1", TimeSpan.FromMilliseconds(50), 4), new PeerReading("00000000000000a2", null, null)],
            Queues = [("apply", 2)],
        });
        mesh.Log.ObserveAudit(() => (5, 1, 0));
        mesh.Log.ObserveAutopilot(() => (true, 1));
        mesh.Log.ObserveObjects(sink => sink.Observe(3, "services"));
    }
}
