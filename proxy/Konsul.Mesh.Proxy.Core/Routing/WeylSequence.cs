using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>
/// A low-discrepancy (Weyl) sequence that keeps traffic percentages exact without randomness: any 10,000 consecutive values cover each
/// hundredth of a percent once. The step is coprime to 10,000 and near its golden ratio.
/// </summary>
/// <param name="step">Must differ between decisions about the same request, or they would be correlated.</param>
internal sealed class WeylSequence(uint step)
{
    public const uint Split = 6181;
    public const uint Mirror = 3819;
    public const uint Delay = 7549;
    public const uint Abort = 5699;
    private const uint Slots = 10_000;
    private const uint PartsOfSlot = RouteShare.Whole / Slots;
    private uint _count = uint.MaxValue;

    /// <summary>From 0 to below <see cref="RouteShare.Whole"/>.</summary>
    public int Next()
    {
        var count = Interlocked.Increment(ref _count);
        return (int)((count % Slots * step % Slots * PartsOfSlot) + (count / Slots * 61 % PartsOfSlot));
    }

    /// <summary>Whether the next value falls within the percentage.</summary>
    public bool Takes(double percent) => percent > 0 && (percent >= 100 || IsWithin(Next(), percent));

    /// <param name="value">From <see cref="Next"/>.</param>
    public static bool IsWithin(int value, double percent) => value < percent / 100 * RouteShare.Whole;
}
