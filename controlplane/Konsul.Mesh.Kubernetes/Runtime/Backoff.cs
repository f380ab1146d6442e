namespace Konsul.Mesh.Kubernetes.Runtime;

/// <summary>Exponential backoff, capped low enough that recovery after an outage stays quick.</summary>
internal static class Backoff
{
    /// <param name="failures">Consecutive failures, from 1.</param>
    public static TimeSpan After(int failures) =>
        TimeSpan.FromMilliseconds(failures > 30 ? 10_000 : Math.Min(50 << Math.Min(failures, 6), 2000));
}
