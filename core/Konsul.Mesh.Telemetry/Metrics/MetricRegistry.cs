using System.Collections.Immutable;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Metrics;

/// <summary>
/// The metrics of one process, in a private prometheus-net registry. Registering the same name and shape again returns the same family.
/// </summary>
public sealed class MetricRegistry : IDisposable
{
    private readonly CollectorRegistry _collectors = new();
    private readonly ProcessMetrics _process;

    // Locked on its own, never while a callback runs: any thread may register a family while it holds locks of its own.
    private readonly SortedDictionary<string, MetricFamily> _families = new(StringComparer.Ordinal);

    // Its lock also serializes refreshes.
    private readonly Dictionary<string, MeterBridge> _bridges = new(StringComparer.Ordinal);

    private int _seriesCount;

    public MetricRegistry(TimeProvider time, MetricRegistryOptions? options = null)
    {
        Time = time;
        Options = options ?? new MetricRegistryOptions();
        Factory = Prometheus.Metrics.WithCustomRegistry(_collectors);
        Factory.ExemplarBehavior = ExemplarBehavior.NoExemplars();
        SeriesDropped = Counter("konsul.metrics.series.dropped", "{series}", "Label sets dropped because of the series cap.", "metric");
        CallbackFailures = Counter("konsul.metrics.callback.failures", "{failure}", "Failed reads of a metric at scrape time.", "metric");
        _process = new ProcessMetrics(this);
    }

    /// <summary>
    /// The series that all families together hold before they drop those that nothing can write to any more, such as a deleted
    /// upstream's. Those otherwise stay until a scrape finds them idle. Series in use are never dropped for this.
    /// </summary>
    public long SeriesRoom { get; set; } = long.MaxValue;

    internal bool IsCrowded => Volatile.Read(ref _seriesCount) > SeriesRoom;

    internal TimeProvider Time { get; }

    internal MetricRegistryOptions Options { get; }

    internal MetricFactory Factory { get; }

    internal CounterFamily SeriesDropped { get; }

    internal CounterFamily CallbackFailures { get; }

    internal MetricFamily[] Families
    {
        get
        {
            lock (_families)
            {
                return [.. _families.Values];
            }
        }
    }

    /// <param name="name">Dotted, as in OpenTelemetry: <c>konsul.mesh.requests</c>.</param>
    /// <param name="unit">UCUM: <c>s</c>, <c>By</c>, <c>{request}</c>; base units only.</param>
    /// <param name="labels">Label names. Their values must come from a bounded set, never from client input.</param>
    public CounterFamily Counter(string name, string unit, string help, params string[] labels) =>
        Register(new(name, unit, help, MetricKind.Counter, labels), descriptor => new CounterFamily(this, descriptor));

    public GaugeFamily Gauge(string name, string unit, string help, params string[] labels) =>
        Register(new(name, unit, help, MetricKind.Gauge, labels), descriptor => new GaugeFamily(this, descriptor));

    /// <param name="buckets">Ascending upper bounds; <see cref="Buckets.Durations"/> by default.</param>
    public HistogramFamily Histogram(
        string name, string unit, string help, ImmutableArray<double> buckets = default, params string[] labels) =>
        Register(
            new(name, unit, help, MetricKind.Histogram, labels),
            descriptor => new HistogramFamily(this, descriptor, [.. buckets.IsDefault ? Buckets.Durations : buckets]));

    /// <summary>A gauge that is read at scrape time, until the result is disposed.</summary>
    public IDisposable ObservableGauge(string name, string unit, string help, Func<double> read) =>
        ObservableGauge(name, unit, help, [], sink => sink.Observe(read()));

    public IDisposable ObservableGauge(string name, string unit, string help, string[] labels, Action<ObservationSink> read) =>
        Register(new(name, unit, help, MetricKind.Gauge, labels), descriptor => new ObservableFamily(this, descriptor)).Add(read);

    /// <summary>Also exports these meters. Kestrel's and HttpClient's add work to every request once they have a listener.</summary>
    public void IncludeMeters(params string[] meterNames)
    {
        lock (_bridges)
        {
            foreach (var name in meterNames.Where(name => !_bridges.ContainsKey(name)))
            {
                _bridges[name] = new MeterBridge(this, name);
            }
        }
    }

    /// <summary>The current value of every series, for formats other than Prometheus's.</summary>
    public IReadOnlyList<MetricReading> Read()
    {
        Refresh();
        return [.. Families.SelectMany(family => family.Read())];
    }

    public void Dispose()
    {
        lock (_bridges)
        {
            foreach (var bridge in _bridges.Values)
            {
                bridge.Dispose();
            }

            _bridges.Clear();
        }
    }

    internal void CountSeries(int change) => Interlocked.Add(ref _seriesCount, change);

    internal Task ExportAsync(Stream output, ExpositionFormat format)
    {
        // Not a before-collect callback: prometheus-net would swallow its exceptions.
        Refresh();
        return _collectors.CollectAndExportAsTextAsync(output, format);
    }

    internal TFamily GetOrAdd<TFamily>(string key, MetricDescriptor descriptor, Func<TFamily> create)
        where TFamily : MetricFamily
    {
        lock (_families)
        {
            if (!_families.TryGetValue(key, out var family))
            {
                _families[key] = family = create();
                if (Options.Meter is { } meter)
                {
                    MeterPublisher.Publish(family, meter, Read);
                }
            }

            return family is TFamily same && same.Descriptor.SameShape(descriptor)
                ? same
                : throw new InvalidOperationException($"{descriptor.ExposedName} is registered with another name, type, unit or labels.");
        }
    }

    private TFamily Register<TFamily>(MetricDescriptor descriptor, Func<MetricDescriptor, TFamily> create)
        where TFamily : MetricFamily
    {
        // prometheus-net validates everything else.
        if (descriptor.Help.Length == 0 || descriptor.LabelNames.Any(label => label is "le" or "quantile"))
        {
            throw new ArgumentException($"{descriptor.Name} has no help text or uses a reserved label name.", nameof(descriptor));
        }

        return GetOrAdd(descriptor.ExposedName, descriptor, () => create(descriptor));
    }

    private List<MetricReading> Read(MetricFamily family)
    {
        lock (_bridges)
        {
            family.Refresh();
        }

        return [.. family.Read()];
    }

    private void Refresh()
    {
        lock (_bridges)
        {
            _process.Refresh();
            foreach (var bridge in _bridges.Values)
            {
                bridge.Refresh();
            }

            Array.ForEach(Families, family => family.Refresh());
        }
    }
}
