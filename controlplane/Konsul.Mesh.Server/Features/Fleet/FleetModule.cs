using Konsul.Mesh.Server.Composition;

namespace Konsul.Mesh.Server.Features.Fleet;

/// <summary>Keepalives, and the admission and balancing of discovery streams.</summary>
internal sealed class FleetModule
{
    public FleetModule(ServerContext server, Func<bool> hasLeader)
    {
        var (metrics, pace, time) = (new FleetMetrics(server.Parts.Metrics), server.Pace, server.Time);
        var streamsPerSecond = StreamAdmission.PerSecondPerCore * Environment.ProcessorCount;
        Admission = new(streamsPerSecond, pace, server.Shedder, metrics, time, server.Parts.Random);
        Balancer = new(pace, metrics, time);
        Keepalives = new(server.State, server.Heartbeats, pace, Balancer, hasLeader, time);
    }

    public StreamAdmission Admission { get; }

    public StreamBalancer Balancer { get; }

    public KeepaliveResponder Keepalives { get; }
}
