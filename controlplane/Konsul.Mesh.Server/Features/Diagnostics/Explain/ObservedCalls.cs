using Konsul.Mesh.Server.Features.Traffic;

namespace Konsul.Mesh.Server.Features.Diagnostics.Explain;

/// <summary>What proxies have reported about the source's real calls to the destination, and to the services behind its route.</summary>
/// <param name="All">Every call, counted once.</param>
/// <param name="Delivered">For an ingress gateway, only the calls that it passed on. For any other source, the same as all.</param>
/// <param name="Includes">Whether an edge has such calls, by its source and destination.</param>
internal sealed record ObservedCalls(TrafficStats All, TrafficStats Delivered, Func<string, string, bool> Includes)
{
    public static ObservedCalls Of(TrafficSnapshot traffic, ResolvedCall call, RoutedCall routed)
    {
        var services = routed.Hops.Select(hop => hop.Target.PeeredService).Append(call.Destination).ToHashSet();
        var all = ReportedBy(Reporter.Both);
        var delivered = call.Ingress is null ? all : ReportedBy(Reporter.Destination);
        return new ObservedCalls(all, delivered, IsExplained);

        TrafficStats ReportedBy(Reporter reporter) => TrafficStats.Sum(traffic.Edges(IsExplained, (_, _) => reporter));

        bool IsExplained(string source, string destination) => source == call.Source && services.Contains(destination);
    }
}
