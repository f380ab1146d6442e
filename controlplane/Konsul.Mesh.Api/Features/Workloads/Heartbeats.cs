using System.Collections.Concurrent;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Api.Features.Workloads;

/// <summary>The heartbeats that this server received lately. The leader collects them; they never enter the log. Thread-safe.</summary>
internal sealed class Heartbeats(TimeProvider time)
{
    /// <summary>Longer than the 2 s between two heartbeats, so a healthy workload is in every report.</summary>
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(3);

    private readonly ConcurrentDictionary<ProxyKey, long> _received = new();

    public static ProxyKey KeyOf(HealthCheck check) => new(check.Node, LivenessChecks.AppCheckPrefix + check.ServiceId);

    public void Record(HealthCheck check) => _received[KeyOf(check)] = time.GetTimestamp();

    public IEnumerable<ProxyKey> Recent()
    {
        foreach (var heartbeat in _received)
        {
            if (time.GetElapsedTime(heartbeat.Value) <= Window)
                yield return heartbeat.Key;
            else
                _received.TryRemove(heartbeat);
        }
    }
}
