using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Bench.Traffic;

/// <summary>
/// A call graph and the reports of both ends of its edges. In each block of up to 500 services, every one calls two others.
/// A few edges fail now and then, and a few are denied.
/// </summary>
internal sealed class SimulatedTraffic
{
    public const int Block = 500;

    private static readonly string[] Paths = ["/", "/items", "/items/search", "/orders"];

    private readonly ILookup<string, (int Source, int Destination)> _edges;

    public SimulatedTraffic(int services)
    {
        Services = [.. Enumerable.Range(0, services).Select(NameOf)];
        var edges =
            from source in Enumerable.Range(0, services)
            let first = source - (source % Block)
            from step in Enumerable.Range(1, 2)
            select (source, first + (((2 * (source - first)) + step) % Math.Min(Block, services - first)));
        _edges = edges.SelectMany(e => new[] { e.source, e.Item2 }.Distinct(), (edge, end) => (edge, end))
            .ToLookup(e => NameOf(e.end), e => e.edge);
    }

    public IReadOnlyList<string> Services { get; }

    /// <summary>One hour, in intervals as long as the server's steps, so that it holds as much as it ever will.</summary>
    public IEnumerable<TrafficInterval> LastHour(string service)
    {
        for (var age = 3540; age > 0;)
        {
            var seconds = age > 900 ? 120 : age > 300 ? 30 : age > 30 ? 10 : 5;
            yield return Interval(service, seconds, age -= seconds);
        }
    }

    public TrafficInterval Interval(string service, int seconds, int ageSeconds = 0)
    {
        var interval = new TrafficInterval { DurationMs = (uint)seconds * 1000, AgeMs = (uint)ageSeconds * 1000 };
        foreach (var (source, destination) in _edges[service])
        {
            if (NameOf(source) == service)
                interval.Edges.Add(Edge(source, destination, seconds, inbound: false));
            if (NameOf(destination) == service)
                interval.Edges.Add(Edge(source, destination, seconds, inbound: true));
        }

        return interval;
    }

    public static string NameOf(int service) => FormattableString.Invariant($"svc-{service:0000}");

    public static EdgeReport Edge(int source, int destination, int seconds, bool inbound, string prefix = "")
    {
        var kind = (source * 31) + destination;
        var quarter = (ulong)(seconds * (1 + (kind % 25)));
        var (requests, denied) = (4 * quarter, kind % 41 == 7);
        var edge = new EdgeReport
        {
            Inbound = inbound,
            Source = prefix + NameOf(source),
            Destination = prefix + NameOf(destination),
            Protocol = Protocol.Http,
            Requests = requests,
            Errors = !denied && destination % 17 == 5 ? requests / 10 : 0,
            Denied = denied ? requests : 0,
            RequestBytes = requests * 200,
            ResponseBytes = requests * 3000,
            Latency = { new ulong[2 + (destination % 5)], quarter, 2 * quarter, quarter - 1, 1 },
        };
        if (denied)
            edge.Flags["INT"] = requests;
        foreach (var path in inbound ? Paths : [])
            edge.Calls.Add(new CallReport { Method = "GET", Path = path, Allowed = denied ? 0 : quarter, Denied = denied ? quarter : 0 });
        return edge;
    }
}
