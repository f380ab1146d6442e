namespace Konsul.Mesh.Telemetry.Metrics;

/// <summary>The metadata of a metric family.</summary>
/// <param name="Name">OpenTelemetry style: <c>konsul.mesh.request.duration</c>.</param>
/// <param name="Unit">UCUM: <c>s</c>, <c>By</c>, <c>{request}</c>, <c>1</c> or empty.</param>
internal sealed record MetricDescriptor(string Name, string Unit, string Help, MetricKind Kind, string[] LabelNames)
{
    public string ExposedName { get; } = PrometheusName.Of(Name, Unit, Kind);

    /// <summary>prometheus-net writes help verbatim, and the two formats escape a double quote differently.</summary>
    public string ExposedHelp => Help.Replace(@"\", @"\\", StringComparison.Ordinal).ReplaceLineEndings(@"\n").Replace('"', '\'');

    /// <summary>Whether idle series expire. Gauges never do: an unchanged value is still current.</summary>
    public bool Expires { get; init; } = Kind != MetricKind.Gauge;

    public bool SameShape(MetricDescriptor other) =>
        Name == other.Name && Unit == other.Unit && Kind == other.Kind && LabelNames.AsSpan().SequenceEqual(other.LabelNames);
}
