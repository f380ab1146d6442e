namespace Konsul.Mesh.Telemetry.Metrics;

/// <summary>All series of one metric.</summary>
public abstract class MetricFamily
{
    private protected MetricFamily(MetricDescriptor descriptor) => Descriptor = descriptor;

    internal MetricDescriptor Descriptor { get; }

    /// <summary>Runs before each scrape.</summary>
    internal abstract void Refresh();

    internal abstract IEnumerable<MetricReading> Read();
}
