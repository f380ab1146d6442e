using Konsul.Mesh.Api.Features.Workloads;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Features.Fleet;
using Konsul.Mesh.Server.Features.Liveness;
using Konsul.Mesh.Server.Http.Overload;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Server.Tests.Features.Fleet;

/// <summary>A catalog of proxies that have their liveness checks, and the parts of servers that track them.</summary>
internal sealed class TestFleet
{
    public const int AdmittedPerSecond = 10;

    private readonly StateStore _store = new();

    public TestFleet(int proxies)
    {
        Pace = new FleetPace(() => _store.View.Catalog, Time);
        for (var i = 0; i < proxies; i++)
        {
            var (node, id) = Key(i);
            var register = new Register
            {
                Node = new Node { Name = node, Address = "127.0.0.1" },
                Services = [new ServiceInstance { Node = node, Id = id, Name = id, Kind = ServiceKind.MeshGateway, Port = 1 }],
                Checks = [new HealthCheck { Node = node, CheckId = SidecarLiveness.CheckIdOf(id), Name = "stream", ServiceId = id }],
            };
            Assert.True(_store.Apply((ulong)i + 1, CommandCodec.Encode(register)).Success);
        }
    }

    public ManualTimeProvider Time { get; } = new();

    public FleetPace Pace { get; }

    public Action<Action> ScheduleProbe { get; init; } = probe => probe();

    public static ProxyKey Key(int proxy) => new($"n{proxy}", "proxy");

    public (LocalPresence Streams, PresenceSet Presence, StreamAdmission Admission, StreamBalancer Balancer) NewServer()
    {
        var (metrics, presence) = (new FleetMetrics(new MetricRegistry(Time)), new PresenceSet(Time));
        var pool = PoolAccess.Shared with { ScheduleProbe = ScheduleProbe };
        var shedding = new SheddingRecord(new OverloadMetrics(new MetricRegistry(Time)), Time);
        var shedder = new LoadShedder(pool, shedding, Time, NullLogger<LoadShedder>.Instance);
        var admission = new StreamAdmission(AdmittedPerSecond, Pace, shedder, metrics, Time, new Half());
        var balancer = new StreamBalancer(Pace, metrics, Time);
        return (new LocalPresence(() => _store.View.Catalog, presence, Pace, admission, balancer, Time), presence, admission, balancer);
    }

    private sealed class Half : IRandom
    {
        public int Next(int exclusiveMax) => exclusiveMax / 2;

        public double NextDouble() => 0.5;
    }
}
