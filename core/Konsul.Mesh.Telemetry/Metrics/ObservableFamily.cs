using System.Collections.Immutable;

namespace Konsul.Mesh.Telemetry.Metrics;

/// <summary>A gauge whose values come from callbacks at scrape time. Several callbacks may share it, with different label values.</summary>
internal sealed class ObservableFamily(MetricRegistry registry, MetricDescriptor descriptor) : MetricFamily(descriptor)
{
    private readonly GaugeFamily _gauges = new(registry, descriptor);
    private ImmutableList<Action<ObservationSink>> _callbacks = [];

    public IDisposable Add(Action<ObservationSink> read)
    {
        ImmutableInterlocked.Update(ref _callbacks, list => list.Add(read));
        return new Registration(this, read);
    }

    /// <summary>A callback that throws loses only its own values; the failure is counted.</summary>
    internal override void Refresh()
    {
        var sink = new ObservationSink(Descriptor.LabelNames.Length);
        foreach (var read in _callbacks)
        {
            try
            {
                read(sink);
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                registry.CallbackFailures.With(Descriptor.Name).Inc();
            }
        }

        foreach (var labels in _gauges.LabelValues.Where(labels => !sink.Values.ContainsKey(labels)))
        {
            _gauges.Remove(labels);
        }

        foreach (var (labels, value) in sink.Values)
        {
            _gauges.With(labels).Set(value);
        }
    }

    internal override IEnumerable<MetricReading> Read() => _gauges.Read();

    private sealed class Registration(ObservableFamily family, Action<ObservationSink> read) : IDisposable
    {
        public void Dispose() => ImmutableInterlocked.Update(ref family._callbacks, list => list.Remove(read));
    }
}
