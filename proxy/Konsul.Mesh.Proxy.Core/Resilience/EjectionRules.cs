using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Proxy.Core.Resilience;

/// <summary>Whether one more instance may be put out, and for how long. Pure.</summary>
internal static class EjectionRules
{
    private static readonly TimeSpan FirstWindowPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestWindowPause = TimeSpan.FromSeconds(60);

    /// <param name="rules">Of the cluster.</param>
    /// <param name="ejected">How many are out.</param>
    /// <param name="total">Out or not.</param>
    public static bool MayEject(OutlierDetection rules, int ejected, int total) =>
        total > 1
        && (ejected == 0 || (ejected + 1) * 100L <= (long)(rules.MaxEjectionPercent ?? OutlierDetection.BaseEjectionPercent) * total);

    /// <summary>Whether <see cref="MayEject"/> yields to a healthy instance that can take over, here or in a failover target.</summary>
    public static bool MayEjectAll(OutlierDetection rules) => rules.MaxEjectionPercent is null or 100;

    /// <param name="rules">Of the cluster.</param>
    /// <param name="times">How often the instance was out of late, this time included.</param>
    /// <param name="random">Spreads the returns to many proxies under the windowed breaker, which tries again soon.</param>
    public static TimeSpan Duration(OutlierDetection rules, int times, IRandom random)
    {
        if (rules.WindowSuccessPercent == 0)
        {
            return Least(rules.BaseEjectionTime * times, rules.MaxEjectionTime);
        }

        // linkerd2-proxy's breaker: 1 s, doubled up to 60 s, up to half as much again by chance.
        return Least(FirstWindowPause * Math.Pow(2, Math.Min(times - 1, 10)), LongestWindowPause) * (1 + (random.NextDouble() / 2));
    }

    private static TimeSpan Least(TimeSpan a, TimeSpan b) => a < b ? a : b;
}
