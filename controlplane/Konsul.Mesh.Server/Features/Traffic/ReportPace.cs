using Konsul.Mesh.Server.Configuration;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>
/// Decides how many report intervals each proxy sums into one report. In a very large mesh that is several, because reports are most of an
/// idle server's work. A service that a rollout watches is in <i>focus</i>, and its proxies report every interval. Thread-safe.
/// </summary>
/// <remarks>
/// The server that samples a rollout's calls renews the focus each second. The others learn of it when they pull that server's reports.
/// Nothing ends a focus but its lease, so it needs no entry in the log, and works in a datacenter that does not hold the rollout.
/// </remarks>
/// <param name="isRelaxed">Whether the mesh is very large, and all servers understand longer reports.</param>
internal sealed class ReportPace(TrafficSettings settings, Func<bool> isRelaxed, TimeProvider time)
{
    /// <summary>Outlasts an election.</summary>
    public static readonly TimeSpan FocusLease = TimeSpan.FromSeconds(15);

    private readonly Lock _lock = new();

    /// <summary>When the focus on each service was last renewed, by this server and by any server.</summary>
    private readonly Dictionary<string, long> _ownFocus = [];
    private readonly Dictionary<string, long> _focus = [];

    /// <summary>Raised with a service that has come into focus.</summary>
    public event Action<string>? Focused;

    /// <summary>The time between the reports of a service that is not in focus.</summary>
    public TimeSpan UsualPeriod => isRelaxed() ? settings.LongestReportPeriod : settings.ReportInterval;

    public int IntervalsPerReport(string service)
    {
        if (!isRelaxed())
            return 1;
        lock (_lock)
            return _focus.TryGetValue(service, out var renewedAt) && IsCurrent(renewedAt) ? 1 : settings.MaxIntervalsPerReport;
    }

    /// <summary>Begins or renews a focus for a rollout that this server samples.</summary>
    public void Focus(IReadOnlyCollection<string> services)
    {
        if (!isRelaxed())
            return;
        lock (_lock)
        {
            foreach (var service in services)
                _ownFocus[service] = time.GetTimestamp();
        }

        Follow(services);
    }

    /// <summary>Begins or renews a focus without passing it on, so that servers cannot keep each other's alive.</summary>
    public void Follow(IEnumerable<string> services)
    {
        List<string> added = [];
        lock (_lock)
        {
            foreach (var service in services)
            {
                if (!_focus.TryGetValue(service, out var renewedAt) || !IsCurrent(renewedAt))
                    added.Add(service);
                _focus[service] = time.GetTimestamp();
            }
        }

        added.ForEach(service => Focused?.Invoke(service));
    }

    /// <summary>The services that the other servers should follow.</summary>
    public List<string> OwnFocus()
    {
        lock (_lock)
            return [.. _ownFocus.Where(entry => IsCurrent(entry.Value)).Select(entry => entry.Key)];
    }

    public void RemoveExpired()
    {
        lock (_lock)
        {
            RemoveExpired(_ownFocus);
            RemoveExpired(_focus);
        }
    }

    private void RemoveExpired(Dictionary<string, long> renewals)
    {
        foreach (var (service, renewedAt) in renewals)
        {
            if (!IsCurrent(renewedAt))
                renewals.Remove(service);
        }
    }

    private bool IsCurrent(long renewedAt) => time.GetElapsedTime(renewedAt) < FocusLease;
}
