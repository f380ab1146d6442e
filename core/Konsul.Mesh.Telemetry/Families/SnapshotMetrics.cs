using Konsul.Mesh.Model;
using Konsul.Mesh.Telemetry.Metrics;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Families;

/// <summary>A proxy's configuration version and age, and its certificate's remaining lifetime.</summary>
public sealed class SnapshotMetrics
{
    private readonly MetricRegistry _registry;

    internal SnapshotMetrics(MetricRegistry registry)
    {
        _registry = registry;
        Version = registry.Gauge(
            "konsul.proxy.snapshot.version", "", "Version of the active configuration; 0 until the first one arrives.").With();
        Rejected = registry.Counter(
            "konsul.proxy.snapshot.rejected", "{update}", "Configuration updates rejected; the last valid configuration stays active.",
            "type");
    }

    public Gauge.Child Version { get; }

    private CounterFamily Rejected { get; }

    /// <param name="type">The resource type: <c>clusters</c>, <c>endpoints</c>, …</param>
    public Counter.Child RejectedOf(string type) => Rejected.With(type);

    /// <summary>Seconds since the control plane last confirmed or changed the configuration, read at scrape time.</summary>
    public IDisposable ObserveAge(Func<TimeSpan> age) => _registry.ObservableGauge(
        "konsul.proxy.snapshot.age", "s", "Time since the last contact with the control plane.", () => age().TotalSeconds);

    /// <summary>Nothing is exposed before the first configuration. <c>Service</c> is qualified.</summary>
    public IDisposable ObserveConfig(Func<(string Service, string Version)?> read) => _registry.ObservableGauge(
        "konsul.proxy.config.info", "", "Always 1. Instances of a service with the same configuration have the same config_version.",
        ["config_version", "service_name", "service_namespace"], sink =>
        {
            if (read() is var (service, version))
            {
                sink.Observe(1, version, QualifiedName.NameOf(service), QualifiedName.NamespaceOf(service));
            }
        });

    /// <summary>One series for each name, which must be distinct. <c>Service</c> is qualified.</summary>
    public IDisposable ObserveRevisions(Func<(string Service, IEnumerable<string> Names)> read) => _registry.ObservableGauge(
        "konsul.proxy.config.revision.info", "", "Always 1. A named revision that the proxy has applied; only the 8 newest are shown.",
        ["revision", "service_name", "service_namespace"], sink =>
        {
            var (service, names) = read();
            foreach (var name in names)
            {
                sink.Observe(1, name, QualifiedName.NameOf(service), QualifiedName.NamespaceOf(service));
            }
        });

    /// <summary>Seconds until the leaf expires, negative afterwards; nothing is exposed while there is none.</summary>
    public IDisposable ObserveIdentityExpiry(Func<TimeSpan?> left) => _registry.ObservableGauge(
        "konsul.proxy.identity.expiry", "s", "Time until this proxy's leaf certificate expires.", [], sink =>
        {
            if (left() is { } time)
            {
                sink.Observe(time.TotalSeconds);
            }
        });
}
