using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.Api.Replication;

/// <summary>Decides whether a write fits into the state.</summary>
/// <remarks>
/// Any write may fill the state up to the quota. Beyond it there is a reserve for essential writes, which no one client can exhaust. Each
/// kind of record has its own part of the reserve, and each consumer a share of that part. Names cost nothing, so the consumers that have
/// appeared since the quota was reached get only half of a part between them.
/// </remarks>
/// <param name="Baseline">The usage when the state was last within the quota. The reserve is counted from there.</param>
public readonly record struct QuotaRules(long Quota, StateUsage Usage, StateUsage Baseline)
{
    private const int PartsPerQuota = 32;
    private const int SharesPerPart = 4;
    private const long MinPart = 1 << 20;

    /// <summary>What the reserves and the history can bring a state to. A snapshot up to this size can be restored.</summary>
    public static long Ceiling(long quota) => quota + (quota / 2);

    /// <param name="inFlight">What writes that are not applied yet may add.</param>
    public bool Admits(WritePriority priority, Growth growth, long inFlight)
    {
        var bytes = growth.Bytes + inFlight;
        var fitsQuota = growth.Bytes <= 0 || Usage.Live + bytes <= Quota;
        return fitsQuota || (priority > WritePriority.Ordinary && FitsReserve(growth.Consumer, bytes));
    }

    private bool FitsReserve(Consumer consumer, long bytes)
    {
        var part = Math.Max(Quota / PartsPerQuota, MinPart);
        var takenByConsumer = Usage.Of(consumer) + bytes - Baseline.Of(consumer);
        var takenByKind = Usage.Of(consumer.Kind) + bytes - Baseline.Of(consumer.Kind);

        // A record that replaces a deleted one takes nothing from the others.
        if (takenByConsumer <= 0)
            return true;
        return takenByConsumer <= part / SharesPerPart && takenByKind <= (IsEstablished(consumer) ? part : part / 2);
    }

    /// <summary>A service's first intention or login counts as the service's.</summary>
    private bool IsEstablished(Consumer consumer) =>
        Baseline.Of(consumer) > 0 || Baseline.Of(Consumer.OfService(consumer.Name)) > 0 || consumer.Name == Intention.Wildcard;
}
