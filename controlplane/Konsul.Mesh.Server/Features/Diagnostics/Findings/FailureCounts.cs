using Konsul.Mesh.Server.Features.Traffic;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>The calls of one report interval, with each failure counted under one kind.</summary>
/// <param name="Start">In Unix milliseconds, as is <paramref name="End"/>.</param>
internal sealed record FailureCounts(long Start, long End, long Calls, (FailureKinds Kind, long Count)[] Failures)
{
    /// <summary>Flags of calls that are counted under a kind of their own, or are no errors.</summary>
    private static readonly string[] OtherFlags = ["UH", "NR", "RL", "UAEX", "INT", "DC"];

    /// <summary>Whether the calls were seen as HTTP requests. If not, the app's responses are unknown.</summary>
    public bool HasRequests { get; init; }

    public static FailureCounts Of(long start, long end, TrafficStats stats)
    {
        // A report counts a flagged call as an error or a 4xx response too, but does not say as which. The flag's usual status decides.
        var (errors, clientErrors) = (stats.Errors, stats.ClientErrors);
        var noEndpoint = Take("UH", ref errors, ref clientErrors);
        var noRoute = Take("NR", ref clientErrors, ref errors);
        var limited = Take("RL", ref clientErrors, ref errors);
        var unauthorized = Take("UAEX", ref clientErrors, ref errors);
        var flagged = (long)stats.Flags.Where(flag => !OtherFlags.Contains(flag.Key)).Sum(flag => flag.Value);
        var ofProxies = stats.Requests > 0 ? Math.Min(errors, flagged) : errors;
        return new(start, end, stats.Requests + stats.Connections,
        [
            (FailureKinds.Denied, stats.Denied),
            (FailureKinds.RateLimited, limited),
            (FailureKinds.Unauthorized, unauthorized),
            (FailureKinds.Unrouted, noEndpoint + noRoute),
            (FailureKinds.Error, ofProxies),
            (FailureKinds.AppError, errors - ofProxies),
            (FailureKinds.ClientError, clientErrors),
        ])
        { HasRequests = stats.Requests > 0 };

        long Take(string flag, ref long usual, ref long other)
        {
            var count = (long)stats.Flags.GetValueOrDefault(flag);
            var fromUsual = Math.Min(count, usual);
            var fromOther = Math.Min(count - fromUsual, other);
            usual -= fromUsual;
            other -= fromOther;
            return fromUsual + fromOther;
        }
    }

    public long Count(FailureKinds kinds) => Failures.Where(failure => kinds.HasFlag(failure.Kind)).Sum(failure => failure.Count);
}
