namespace Konsul.Mesh.Telemetry.Metrics;

/// <summary>Receives the values that the callback of an observable metric reads during a scrape.</summary>
public sealed class ObservationSink
{
    private readonly int _labels;

    internal ObservationSink(int labels) => _labels = labels;

    internal Dictionary<string[], double> Values { get; } = new(LabelValuesComparer.Instance);

    public void Observe(double value, params string[] labels) => Values[labels] = labels.Length == _labels
        ? value
        : throw new ArgumentException($"Expected {_labels} label values, got {labels.Length}.", nameof(labels));
}
