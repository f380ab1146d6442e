using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Telemetry.Metrics;

namespace Konsul.Mesh.Telemetry.Conditions;

/// <summary>The conditions of one program. Thread-safe.</summary>
public sealed class ConditionRegistry : IDisposable
{
    /// <summary>Longer than an election or a reconnect, in which many jobs fail once or twice.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromSeconds(10);

    private readonly Dictionary<Condition, Entry> _entries = [];
    private readonly TimeProvider _time;
    private readonly IDisposable _gauge;

    public ConditionRegistry(MetricRegistry metrics, TimeProvider time)
    {
        _time = time;
        _gauge = metrics.ObservableGauge(
            "konsul.condition", "{condition}", "Faults that this program has seen in itself for over 10 s; absent without any.",
            ["condition", "severity"], Observe);
    }

    /// <summary>Errors come first.</summary>
    public IReadOnlyList<LastingCondition> Lasting
    {
        get
        {
            lock (_entries)
            {
                if (_entries.Count == 0)
                {
                    return [];
                }

                RemoveExpired();
                var lasting = _entries.Values.Where(HasLasted).OrderByDescending(entry => entry.Change.Condition.IsError);
                return [.. lasting.Take(LastingCondition.MaxCount).Select(entry => Describe(entry.Change))];
            }
        }
    }

    public void Apply(ConditionChange change)
    {
        var now = _time.GetTimestamp();
        lock (_entries)
        {
            RemoveExpired();
            _entries.Remove(change.Condition, out var earlier);
            if (change.Message is not null)
            {
                _entries[change.Condition] = new Entry(change, earlier?.First ?? now, now);
            }
        }
    }

    public void Dispose() => _gauge.Dispose();

    private static LastingCondition Describe(ConditionChange change)
    {
        var message = DisplayText.Of(Redactor.Redact(change.Message!.ReplaceLineEndings(" ")), LastingCondition.MaxLength);
        return new LastingCondition(change.Condition.Name, change.Condition.IsError, message, change.Condition.Fix);
    }

    private bool HasLasted(Entry entry) =>
        _time.GetElapsedTime(entry.First, entry.Change.IsAttempt ? entry.Last : _time.GetTimestamp()) >= Grace;

    private void RemoveExpired()
    {
        foreach (var (condition, entry) in _entries)
        {
            if (entry.Change.IsAttempt && _time.GetElapsedTime(entry.Last) > condition.FailureLasts)
            {
                _entries.Remove(condition);
            }
        }
    }

    private void Observe(ObservationSink sink)
    {
        foreach (var (kind, count) in Lasting.CountBy(condition => (condition.Name, condition.IsError)))
        {
            sink.Observe(count, kind.Name, kind.IsError ? "error" : "warning");
        }
    }

    /// <param name="First">The timestamp at which the fault began.</param>
    /// <param name="Last">That of <paramref name="Change"/>.</param>
    private sealed record Entry(ConditionChange Change, long First, long Last);
}
