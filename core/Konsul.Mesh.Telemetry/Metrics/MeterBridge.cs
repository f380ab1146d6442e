using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Globalization;

namespace Konsul.Mesh.Telemetry.Metrics;

/// <summary>
/// Exports the int, long and double instruments of one <see cref="Meter"/> under OpenTelemetry's Prometheus names. prometheus-net's
/// MeterAdapter would prefix the names and export counters as gauges.
/// </summary>
internal sealed class MeterBridge : IDisposable
{
    private readonly MetricRegistry _registry;
    private readonly MeterListener _listener = new();

    public MeterBridge(MetricRegistry registry, string meterName)
    {
        _registry = registry;
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Meter.Name == meterName)
            {
                listener.EnableMeasurementEvents(instrument, new FamiliesByTags());
            }
        };
        _listener.SetMeasurementEventCallback<int>((instrument, value, tags, state) => Record(instrument, value, tags, state));
        _listener.SetMeasurementEventCallback<long>((instrument, value, tags, state) => Record(instrument, value, tags, state));
        _listener.SetMeasurementEventCallback<double>(Record);
        _listener.Start();
    }

    public void Refresh() => _listener.RecordObservableInstruments();

    public void Dispose() => _listener.Dispose();

    private void Record(Instrument instrument, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags, object? state)
    {
        var (names, values) = (new string[tags.Length], new string[tags.Length]);
        for (var i = 0; i < tags.Length; i++)
        {
            (names[i], values[i]) = (tags[i].Key, Convert.ToString(tags[i].Value, CultureInfo.InvariantCulture) ?? "");
        }

        Array.Sort(names, values, StringComparer.Ordinal);
        var families = (FamiliesByTags)state!;
        switch (families.TryGetValue(names, out var family) ? family : families[names] = Register(instrument, names))
        {
            case CounterFamily counters when instrument.IsObservable:
                counters.With(values).IncTo(value);
                break;
            case CounterFamily counters when value >= 0:
                counters.With(values).Inc(value);
                break;
            case GaugeFamily gauges when instrument is UpDownCounter<int> or UpDownCounter<long> or UpDownCounter<double>:
                gauges.With(values).Inc(value);
                break;
            case GaugeFamily gauges:
                gauges.With(values).Set(value);
                break;
            case HistogramFamily histograms:
                histograms.With(values).Observe(value);
                break;
        }
    }

    private MetricFamily Register(Instrument instrument, string[] tags)
    {
        var kind = instrument.GetType().Name switch
        {
            // Released as counters, as the runtime declared them then. Later patches of .NET 10 declare up-down counters.
            _ when instrument.Name is "dotnet.thread_pool.thread.count" or "dotnet.thread_pool.queue.length" => MetricKind.Counter,
            "Counter`1" or "ObservableCounter`1" => MetricKind.Counter,
            "Histogram`1" => MetricKind.Histogram,
            _ => MetricKind.Gauge,
        };
        var help = string.IsNullOrEmpty(instrument.Description) ? $"{instrument.Name} of {instrument.Meter.Name}." : instrument.Description;
        var labels = Array.ConvertAll(tags, PrometheusName.Sanitized);
        var descriptor = new MetricDescriptor(instrument.Name, instrument.Unit ?? "", help, kind, labels) { Expires = false };
        var buckets = (instrument as Histogram<double>)?.Advice?.HistogramBucketBoundaries ?? Buckets.Durations;

        // The tags of one instrument may vary between measurements; each set of tag names gets its own collector.
        return _registry.GetOrAdd<MetricFamily>($"{descriptor.ExposedName} {string.Join(' ', labels)}", descriptor, () => kind switch
        {
            MetricKind.Counter => new CounterFamily(_registry, descriptor),
            MetricKind.Gauge => new GaugeFamily(_registry, descriptor),
            _ => new HistogramFamily(_registry, descriptor, [.. buckets]),
        });
    }

    private sealed class FamiliesByTags() : ConcurrentDictionary<string[], MetricFamily>(LabelValuesComparer.Instance);
}
