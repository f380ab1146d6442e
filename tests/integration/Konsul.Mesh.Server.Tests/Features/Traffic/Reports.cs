using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Traffic;

/// <summary>Builds the reports of proxies.</summary>
internal static class Reports
{
    public static EdgeReport Sent(string source, string destination, ulong requests) =>
        new() { Source = source, Destination = destination, Protocol = Protocol.Http, Requests = requests };

    public static EdgeReport Received(string source, string destination, ulong requests) =>
        new(Sent(source, destination, requests)) { Inbound = true };

    public static EdgeReport With(this EdgeReport edge, params IEnumerable<BreakdownRow> rows) => new(edge) { Breakdown = { rows } };

    public static BreakdownRow Route(string key, ulong requests, ulong errors = 0) => Row(Dimension.Route, key, requests, errors);

    public static BreakdownRow Row(Dimension dimension, string key, ulong requests, ulong errors = 0) =>
        new() { Dimension = dimension, Key = key, Counts = new() { Requests = requests, Errors = errors } };

    /// <summary>Stores five seconds that have just ended. The store ignores a repeated sequence number.</summary>
    public static void Report(this TrafficStore store, string service, ulong sequence, params IEnumerable<EdgeReport> edges)
    {
        var interval = new TrafficInterval { Run = 1, Sequence = sequence, DurationMs = 5000, IncludesOutcomes = true, Edges = { edges } };
        store.Record("node-1", $"{service}-sidecar-proxy", service, new ProxyReport { Intervals = { interval } });
    }
}
