namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>What a service's instances have received from one caller in a period. A retried call counts once for each attempt.</summary>
/// <param name="Refused">The requests that waited too long at the concurrency limit.</param>
/// <param name="Rate">Requests per second.</param>
/// <param name="EarlierRate">The same in the minute before the period.</param>
internal sealed record CallerLoad(string Caller, long Requests, long Refused, double Rate, double EarlierRate)
{
    /// <summary>The least part of all requests that a flood has added.</summary>
    private const double LeastShare = 0.25;

    private double Rise => Rate - EarlierRate;

    /// <summary>
    /// The caller whose requests have risen clearly, and much more than any other's. The busiest one may have been so all along, and with
    /// <c>CallerPriority</c> others lose the calls.
    /// </summary>
    /// <returns>Null if all callers have added to the load, or none.</returns>
    public static CallerLoad? FlooderAmong(IReadOnlyList<CallerLoad> callers)
    {
        var ranked = callers.OrderByDescending(caller => caller.Rise).ToList();
        var leastRise = Math.Max(LeastShare * callers.Sum(caller => caller.Rate), 2 * (ranked.ElementAtOrDefault(1)?.Rise ?? 0));
        return ranked is [var first, ..] && first.Rise >= leastRise ? first : null;
    }
}
