using Konsul.Mesh.Proxy.Xds.Lrs;
using Konsul.Mesh.Proxy.Xds.Serving;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Proxy.Sidecar.Reporting;

/// <summary>Reports the calls that a proxyless app's gRPC library has counted.</summary>
internal sealed class LibraryReports(LoadCollector collector, WorkloadState workload) : IReportSource
{
    private static readonly Dimension[] Dimensions = [Dimension.Route, Dimension.Status, Dimension.Instance];

    public ProxyStatus Status(string version, DateTimeOffset now) => new() { Version = version, SentAtMs = now.ToUnixTimeMilliseconds() };

    public TrafficInterval Collect()
    {
        var load = collector.Collect();
        return new TrafficInterval
        {
            Edges = { load.Edges.Select(edge => ToWire(edge.Key, edge.Value)) },
            Dropped = load.IsComplete ? 0UL : 1UL,
            IncludesBreakdowns = true,

            // A library has no need of them: a call that hangs stays in progress, and a retried attempt is an error.
            IncludesOutcomes = true,
        };
    }

    private static EdgeReport CountsOf(LoadCounts counts)
    {
        var report = new EdgeReport { Requests = (ulong)counts.Ended, Errors = (ulong)(counts.Failed + counts.Dropped) };
        if (counts.Dropped > 0)
            report.Flags[nameof(ResponseFlag.UO)] = (ulong)counts.Dropped;
        return report;
    }

    private EdgeReport ToWire(LoadEdge edge, LoadCounts counts)
    {
        var report = new EdgeReport(CountsOf(counts))
        {
            Source = workload.Snapshot.Service,
            Destination = edge.Destination,
            Datacenter = edge.Datacenter == workload.Identity?.Id.Datacenter ? "" : edge.Datacenter,
            Subset = edge.Subset,
            Protocol = Protocol.Grpc,
            Open = (ulong)counts.InProgress,
            CountedBy = edge.ReachedProxy ? CountedBy.LibraryAndDestination : CountedBy.Library,
        };

        // No proxy breaks these calls down, and a library names neither method, status nor instance. They go in the row for the rest.
        if (!edge.ReachedProxy && counts.Ended > 0)
            report.Breakdown.Add(Dimensions.Select(dimension => new BreakdownRow { Dimension = dimension, Counts = CountsOf(counts) }));
        return report;
    }
}
