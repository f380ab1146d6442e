using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Features.Versions;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>What the health of a version's instances has shown in its trial.</summary>
/// <param name="Regression">What an instance did that rejects the version, such as "restarted"; null if nothing.</param>
/// <param name="IsReady">Whether an instance can take calls, and none that once could is failing.</param>
/// <param name="SinceFailure">The time since the last failure that was the version's own; null if there was none.</param>
internal sealed record HealthEvidence(string? Regression, bool IsReady, TimeSpan? SinceFailure);

/// <summary>Follows the instances of both arms through one trial. Only the leader has it, so a new leader starts afresh.</summary>
/// <remarks>
/// An instance <i>fails</i> when it restarts, or turns unhealthy after it was ready. One that is terminating, in maintenance or out of
/// contact says nothing about its version. A single short failure may be chance, so a regression is a second failure of one instance, or
/// a long one. Neither counts while the old instances do about as badly, because a dependency can fail the probes of all.
/// </remarks>
internal sealed class HealthHistory
{
    private const int MaxFailures = 2;

    /// <summary>The old instances share the trouble if they have this part of the version's, per instance.</summary>
    private const double MinSharedPart = 0.5;

    /// <summary>Longer than the old instances' probes can lag behind with the defaults of Kubernetes.</summary>
    private static readonly TimeSpan MaxDowntime = TimeSpan.FromSeconds(30);

    private readonly Arm _new = new();
    private readonly Arm _old = new();
    private TimeSpan? _lastFailure;

    /// <param name="now">On a monotonic clock.</param>
    public HealthEvidence Observe(RegisteredVersion version, TimeSpan now)
    {
        var earlierFailures = _new.FailuresPerInstance;
        _new.Observe(version.Catalog, version.Records, now);
        _old.Observe(version.Catalog, version.Others, now);
        if (_new.FailuresPerInstance > earlierFailures)
            _lastFailure = now;

        // The time in which the old instances are down too does not count as the version's downtime.
        if (IsShared(_old.DownPerInstance, _new.DownPerInstance))
            _new.ExcuseDowntime(now);

        var areFailuresShared = IsShared(_old.FailuresPerInstance, _new.FailuresPerInstance);
        var regression = _new switch
        {
            _ when now - _new.DownSince >= MaxDowntime => $"has been unhealthy for {MaxDowntime.TotalSeconds} s",
            { MostFailures: >= MaxFailures and var failures } when !areFailuresShared => $"restarted or turned unhealthy {failures} times",
            _ => null,
        };
        return new(regression, version.IsHeld && _new.DownSince is null, areFailuresShared ? null : now - _lastFailure);
    }

    private static bool IsShared(double ofOld, double ofNew) => ofOld > 0 && ofOld >= MinSharedPart * ofNew;

    /// <summary>The instances of one arm that have been ready and are still registered.</summary>
    private sealed class Arm
    {
        private Dictionary<(string Node, string Id), Track> _tracks = [];

        public double FailuresPerInstance => _tracks.Values.Select(track => (double)track.Failures).DefaultIfEmpty().Average();

        public double DownPerInstance => _tracks.Values.Select(track => track.DownSince is null ? 0d : 1d).DefaultIfEmpty().Average();

        public int MostFailures => _tracks.Values.Select(track => track.Failures).DefaultIfEmpty().Max();

        /// <summary>The start of the longest current failure; null if none is failing.</summary>
        public TimeSpan? DownSince => _tracks.Values.Min(track => track.DownSince);

        public void Observe(CatalogView catalog, IEnumerable<ServiceInstance> records, TimeSpan now)
        {
            Dictionary<(string Node, string Id), Track> present = [];
            foreach (var instance in records.GroupBy(record => RegisteredVersion.InstanceOf(catalog, record)))
            {
                var isReady = instance.Any(record => catalog.StandingOf(record) is Standing.Serving or Standing.Held);
                var restarts = instance.Max(record => record.Restarts());
                if ((_tracks.GetValueOrDefault(instance.Key) ?? (isReady ? new Track(restarts) : null)) is not { } track)
                    continue;

                track.Update(isDown: !isReady && instance.Any(record => IsUnhealthy(catalog, record)), restarts, now);
                present[instance.Key] = track;
            }

            _tracks = present;
        }

        public void ExcuseDowntime(TimeSpan now)
        {
            foreach (var track in _tracks.Values.Where(track => track.DownSince is not null))
                track.DownSince = now;
        }

        private static bool IsUnhealthy(CatalogView catalog, ServiceInstance record) => catalog.StandingOf(record) == Standing.Failing
            && !catalog.CriticalChecksOf(record).Exists(check => check.Cause() is CheckCause.Withdrawn or CheckCause.NoHeartbeat);
    }

    /// <param name="firstRestarts">The instance's count of restarts when it was first seen ready.</param>
    private sealed class Track(int firstRestarts)
    {
        private int _outages;
        private int _restarts;

        /// <summary>A restart usually is an outage too, but may be too short to be seen as one.</summary>
        public int Failures => Math.Max(_outages, _restarts);

        public TimeSpan? DownSince { get; set; }

        public void Update(bool isDown, int restarts, TimeSpan now)
        {
            _restarts = Math.Max(_restarts, restarts - firstRestarts);
            if (isDown && DownSince is null)
                _outages++;
            DownSince = isDown ? DownSince ?? now : null;
        }
    }
}
