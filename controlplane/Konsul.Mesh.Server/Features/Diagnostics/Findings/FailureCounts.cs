using Konsul.Mesh.Server.Features.Traffic;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>The calls of one report interval, with each failure counted under one kind.</summary>
/// <param name="Start">In Unix milliseconds, as is <paramref name="End"/>.</param>
internal sealed record FailureCounts(long Start, long End, long Calls, (FailureKinds Kind, long Count)[] Failures)
{
    public static FailureCounts Of(long start, long end, TrafficStats stats)
    {
        // A report counts a flagged call as an error or a 4xx response too, but does not say as which. The flag's usual status decides.
        var (errors, clientErrors) = (stats.Errors, stats.ClientErrors);
        var noEndpoint = Take("UH", ref errors, ref clientErrors);
        var noRoute = Take("NR", ref clientErrors, ref errors);
        var limited = Take("RL", ref clientErrors, ref errors);
        var unauthorized = Take("UAEX", ref clientErrors, ref errors);
        return new(start, end, stats.Requests + stats.Connections,
        [
            (FailureKinds.Denied, stats.Denied),
            (FailureKinds.RateLimited, limited),
            (FailureKinds.Unauthorized, unauthorized),
            (FailureKinds.Unrouted, noEndpoint + noRoute),
            (FailureKinds.Error, errors),
            (FailureKinds.ClientError, clientErrors),
        ]);

        long Take(string flag, ref long usual, ref long other)
        {
            var flagged = (long)stats.Flags.GetValueOrDefault(flag);
            var fromUsual = Math.Min(flagged, usual);
            var fromOther = Math.Min(flagged - fromUsual, other);
            usual -= fromUsual;
            other -= fromOther;
            return fromUsual + fromOther;
        }
    }

    public long Count(FailureKinds kinds) => Failures.Where(failure => kinds.HasFlag(failure.Kind)).Sum(failure => failure.Count);
}
