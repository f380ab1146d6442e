using System.Collections.Concurrent;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Metrics;

/// <summary>Adds a series cap, idle expiry and a lock-free lookup to a prometheus-net collector.</summary>
/// <remarks>
/// A child that was removed from its collector cannot be put back, and callers cache children. An expired child is therefore only
/// unpublished, which its next write undoes. It is removed once its last <see cref="SeriesLease"/> is gone or, if it never had one, when
/// the family is full. A crowded registry does not wait for a child without leases to expire.
/// </remarks>
public abstract class SeriesFamily<TChild> : MetricFamily
    where TChild : ChildBase
{
    /// <summary>A search for abandoned series visits them all, so it runs once for this many new ones.</summary>
    private const int AddedPerSearch = 64;

    private readonly Lock _gate = new();
    private readonly MetricRegistry _registry;
    private readonly Collector<TChild> _collector;
    private readonly ConcurrentDictionary<string[], Series> _series = new(LabelValuesComparer.Instance);
    private readonly ConcurrentDictionary<string[], Series>.AlternateLookup<ReadOnlySpan<string>> _lookup;
    private TChild? _overflow;
    private int _published;
    private int _addedWhileCrowded;
    private long _lastSweep;

    private protected SeriesFamily(MetricRegistry registry, MetricDescriptor descriptor, Collector<TChild> collector)
        : base(descriptor)
    {
        _registry = registry;
        _collector = collector;
        _lookup = _series.GetAlternateLookup<ReadOnlySpan<string>>();
        _lastSweep = registry.Time.GetTimestamp();
    }

    internal IEnumerable<string[]> LabelValues => _series.Keys;

    /// <summary>
    /// The child for these label values, in the order of the label names. Cache it on hot paths. When the family has reached
    /// <see cref="MetricRegistryOptions.MaxSeries"/>, a new label set gets a child that accepts writes but is never exported.
    /// </summary>
    public TChild With(params ReadOnlySpan<string> values) =>
        _lookup.TryGetValue(values, out var series) && !series.Expired ? series.Child : Resolve(values, null);

    /// <summary>Like <see cref="With"/>, for a caller that caches children of a family whose label sets come and go.</summary>
    internal TChild Lease(SeriesLease lease, params ReadOnlySpan<string> values) => Resolve(values, lease);

    /// <summary>Stops exporting a series whose subject no longer exists.</summary>
    public bool Remove(params ReadOnlySpan<string> values)
    {
        lock (_gate)
        {
            if (!_lookup.TryGetValue(values, out var series) || series.Expired)
            {
                return false;
            }

            series.LastValue = ValueOf(series.Child);
            Expire(series);
            if (!Descriptor.Expires || series.Token is not { IsAlive: true })
            {
                Evict(series);
            }

            return true;
        }
    }

    /// <summary>Detects idle series by comparing values, so that writes need no clock.</summary>
    internal override void Refresh()
    {
        if (!Descriptor.Expires || Descriptor.LabelNames.Length == 0)
        {
            return;
        }

        lock (_gate)
        {
            _lastSweep = _registry.Time.GetTimestamp();
            var isFull = _series.Count >= _registry.Options.MaxSeries;
            foreach (var (_, series) in _series)
            {
                if (series.Expired || _registry.Time.GetElapsedTime(series.ChangedAt, _lastSweep) >= _registry.Options.IdleAfter)
                {
                    Expire(series);
                }

                // Compared after unpublishing, so that a concurrent write is not hidden.
                if (ValueOf(series.Child) != series.LastValue)
                {
                    Publish(series);
                }
                else if (series.Expired && (series.Token is { } token ? !token.IsAlive : isFull))
                {
                    Evict(series);
                }
            }
        }
    }

    internal override IEnumerable<MetricReading> Read() =>
        from series in _series.Values
        where !series.Expired
        let value = ValueOf(series.Child)
        select new MetricReading(
            Descriptor.Name, Descriptor.Kind, [.. Descriptor.LabelNames.Zip(series.Labels, KeyValuePair.Create)], value.Sum, value.Count);

    /// <summary>A histogram's sum and count; otherwise the value and 1.</summary>
    private protected abstract (double Sum, long Count) ValueOf(TChild child);

    private TChild Resolve(ReadOnlySpan<string> values, SeriesLease? lease)
    {
        if (values.Length != Descriptor.LabelNames.Length)
        {
            throw new ArgumentException($"{Descriptor.Name} has {Descriptor.LabelNames.Length} labels.", nameof(values));
        }

        lock (_gate)
        {
            if (!_lookup.TryGetValue(values, out var series))
            {
                if (_registry.IsCrowded && ++_addedWhileCrowded % AddedPerSearch == 0)
                {
                    EvictAbandoned();
                }

                if (IsFull())
                {
                    return Overflow(values);
                }

                var labels = values.ToArray();
                _series[labels] = series = new Series(labels, _collector.WithLabels(labels));
                _registry.CountSeries(1);
            }

            if (series.Expired)
            {
                Publish(series);
            }

            lease?.Hold(series.Token ??= new WeakReference(null));
            return series.Child;
        }
    }

    private void EvictAbandoned()
    {
        foreach (var (_, series) in _series)
        {
            if (Descriptor.Expires && series.Token is { IsAlive: false })
            {
                Expire(series);
                Evict(series);
            }
        }
    }

    private bool IsFull()
    {
        // A sweep visits every series: at most one a minute, however many new label sets arrive.
        if (_series.Count >= _registry.Options.MaxSeries && _registry.Time.GetElapsedTime(_lastSweep) > TimeSpan.FromMinutes(1))
        {
            Refresh();
        }

        return _published >= _registry.Options.MaxSeries;
    }

    private TChild Overflow(ReadOnlySpan<string> values)
    {
        if (!ReferenceEquals(this, _registry.SeriesDropped))
        {
            _registry.SeriesDropped.With(Descriptor.Name).Inc();
        }

        if (_overflow is null)
        {
            _overflow = _collector.WithLabels(values.ToArray());
            _overflow.Remove();
        }

        return _overflow;
    }

    private void Publish(Series series)
    {
        _published += series.Expired ? 1 : 0;
        (series.LastValue, series.ChangedAt, series.Expired) = (ValueOf(series.Child), _registry.Time.GetTimestamp(), false);
        series.Child.Publish();
    }

    private void Expire(Series series)
    {
        _published -= series.Expired ? 0 : 1;
        series.Expired = true;
        series.Child.Unpublish();
    }

    private void Evict(Series series)
    {
        _series.TryRemove(series.Labels, out _);
        _registry.CountSeries(-1);
        series.Child.Remove();
    }

    private sealed class Series(string[] labels, TChild child)
    {
        public volatile bool Expired = true;

        public string[] Labels => labels;

        public TChild Child => child;

        /// <summary>The value at <see cref="ChangedAt"/>.</summary>
        public (double, long) LastValue { get; set; }

        public long ChangedAt { get; set; }

        /// <summary>Alive while a lease on the series is reachable; null if there never was one.</summary>
        public WeakReference? Token { get; set; }
    }
}
