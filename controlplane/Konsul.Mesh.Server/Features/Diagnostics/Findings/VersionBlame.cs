using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Features.Traffic;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>Names the version on trial, or just rejected, whose held instances fail more of a source's calls than the others do.</summary>
/// <remarks>
/// This only points at the cause of failures that have been seen. The verdict on the version is its rollout's, which also knows how much
/// is chance. Only the source's proxies know which calls went to held instances.
/// </remarks>
/// <param name="Cause">The sentence that names it.</param>
/// <param name="Evidence">Why it was rejected, if it was.</param>
/// <param name="ExplainsAll">Whether the other instances' calls succeed, so that no other cause needs to be sought.</param>
internal sealed record VersionBlame(string Cause, List<string> Evidence, string Fix, bool ExplainsAll)
{
    private const double MinRise = 0.02;
    private const long WindowMs = 60_000;

    /// <summary>Clients cause some 4xx responses at any time, which could hide a rise of the other failures.</summary>
    private static readonly FailureKinds[] Metrics = [FailureKinds.All & ~FailureKinds.ClientError, FailureKinds.All];

    /// <param name="services">The destination, and those that its routes lead to.</param>
    /// <returns>Null if the last minute's calls point at no version.</returns>
    public static VersionBlame? Find(MeshFacts facts, TrafficSnapshot traffic, string source, IEnumerable<string> services)
    {
        var since = facts.Now.AddMilliseconds(-WindowMs);
        var blames =
            from service in services.Distinct()
            from version in facts.Deployments.Tried(service, since).Take(1)
            let sent = traffic.AllSeries.Where(series => IsSent(series.Key, source, service)).ToList()
            let held = CountsOf(sent.Where(series => IsHeld(series.Key)), since)
            let others = CountsOf(sent.Where(series => !IsHeld(series.Key)), since)
            from kinds in Metrics
            where Rate(held, kinds) > Math.Max(Rate(others, kinds) + MinRise, 2 * Rate(others, kinds))
            select Describe(facts, version, held, others, kinds);
        return blames.FirstOrDefault();
    }

    /// <summary>Adds the cause to a finding about the failed calls.</summary>
    public Finding Explain(Finding failures) => failures with
    {
        Details = [$"Cause: {Cause}", .. Evidence, .. failures.Details],
        Fix = ExplainsAll && failures.Status >= Outcome.Warning ? Fix : failures.Fix,
    };

    private static bool IsSent(EdgeKey edge, string source, string service) =>
        edge is { Inbound: false, Datacenter.Length: 0 } && edge.Source == source && edge.Destination == service;

    private static bool IsHeld(EdgeKey edge) => GuardedVersions.SubsetBehind(edge.Subset) is not null;

    private static List<FailureCounts> CountsOf(IEnumerable<TrafficSnapshot.Series> series, DateTimeOffset since) =>
        CallInterval.Read(series, (_, end) => end > since.ToUnixTimeMilliseconds())
            .ConvertAll(interval => FailureCounts.Of(interval.Start, interval.End, interval.Stats));

    private static double Rate(List<FailureCounts> period, FailureKinds kinds) =>
        (double)period.Sum(interval => interval.Count(kinds)) / Math.Max(1, period.Sum(interval => interval.Calls));

    private static VersionBlame Describe(
        MeshFacts facts, HeldVersion version, List<FailureCounts> held, List<FailureCounts> others, FailureKinds kinds)
    {
        var state = version.Trial?.Stored.EndedAt is { } ended ? $"was rejected {Finding.Round(facts.Now - ended)} ago" : "is on trial";
        var cause = $"The {version.Name} {state}. In the last minute {Share(held)} calls to its held instances failed, "
            + $"against {Share(others)} to the others.";
        var fix = version.IsOnTrial
            ? $"The servers reject the version if it is worse. To stop its calls at once, run {version.AbortCommand}."
            : version.Proxies.Count > 0 ? DeploymentFindings.HowToEnd(version) : "Its instances are gone, so these failures have ended.";
        return new(cause, facts.Deployments.EvidenceOf(version), fix, ExplainsAll: Rate(others, Metrics[0]) <= MinRise);

        string Share(List<FailureCounts> period) => $"{period.Sum(each => each.Count(kinds))} of {period.Sum(each => each.Calls)}";
    }
}
