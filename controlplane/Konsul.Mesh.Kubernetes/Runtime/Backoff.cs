using Konsul.Mesh.Net;

namespace Konsul.Mesh.Kubernetes.Runtime;

/// <summary>Exponential backoff, capped low enough that recovery after an outage stays quick.</summary>
internal static class Backoff
{
    /// <param name="failures">Consecutive failures, from 1.</param>
    public static TimeSpan After(int failures) =>
        failures > 30 ? TimeSpan.FromSeconds(10) : ExponentialBackoff.Delay(failures, TimeSpan.FromSeconds(0.1), TimeSpan.FromSeconds(2));
}
