using System.Globalization;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Telemetry.Conditions;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Telemetry.Logging;

internal sealed class QueueLogger(string category, LoggingSetup setup, LogQueue queue, TimeProvider time) : ILogger
{
    /// <summary>Libraries log only at Warning and above, unless verbose logging is on.</summary>
    private readonly bool _foreign = category.StartsWith("Microsoft.", StringComparison.Ordinal)
        || category.StartsWith("System.", StringComparison.Ordinal) || category.StartsWith("Yarp.", StringComparison.Ordinal)
        || category.StartsWith("Grpc.", StringComparison.Ordinal);

    /// <summary>
    /// The first category only repeats startup failures that the program reports itself. The second never warns, but creates an activity
    /// and a scope per request while enabled.
    /// </summary>
    private readonly bool _host = category is "Microsoft.Extensions.Hosting.Internal.Host" or "Microsoft.AspNetCore.Hosting.Diagnostics";

    public bool IsEnabled(LogLevel logLevel)
    {
        if (IsEnabled(logLevel, setup.Level))
        {
            return true;
        }

        foreach (var subscription in setup.Subscriptions)
        {
            if (IsEnabled(logLevel, subscription.Level))
            {
                return true;
            }
        }

        return false;
    }

    private bool IsEnabled(LogLevel logLevel, LogLevel level)
    {
        if (level > LogLevel.Debug && _host)
        {
            return false;
        }

        return logLevel != LogLevel.None && logLevel >= (_foreign && level == LogLevel.Information ? LogLevel.Warning : level);
    }

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => setup.Scopes.Push(state);

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (state is ConditionChange change)
        {
            setup.Conditions.Apply(change);
            return;
        }

        if (!IsEnabled(logLevel))
        {
            return;
        }

        var followers = setup.Subscriptions;
        var fields = new List<KeyValuePair<string, string>>();
        if (setup.Format == LogFormat.Json)
        {
            Collect(state, fields);
        }

        setup.Scopes.ForEachScope(static (scope, list) => Collect(scope, list), fields);
        var failure = exception is null || setup.Level <= LogLevel.Debug
            ? exception?.ToString()
            : $"{exception.GetType().Name}: {exception.Message}";

        // Every event of the process passes here, a library's too, before it reaches the sink or a monitor stream.
        var entry = new LogEvent(
            time.GetUtcNow(), logLevel, category, Redactor.Redact(formatter(state, exception)),
            [.. fields.Select(f => KeyValuePair.Create(f.Key, Redactor.Redact(f.Value)))],
            failure is null ? null : Redactor.Redact(failure), setup.InstanceId);
        if (IsEnabled(logLevel, setup.Level))
        {
            queue.Enqueue(entry);
        }

        foreach (var subscription in followers)
        {
            if (IsEnabled(logLevel, subscription.Level))
            {
                subscription.Take(entry);
            }
        }
    }

    private static void Collect<TState>(TState state, List<KeyValuePair<string, string>> fields)
    {
        if (state is IEnumerable<KeyValuePair<string, object?>> pairs)
        {
            foreach (var (name, value) in pairs)
            {
                if (name != "{OriginalFormat}")
                {
                    fields.Add(new(name, Convert.ToString(value, CultureInfo.InvariantCulture) ?? ""));
                }
            }
        }
        else if (state is string text)
        {
            fields.Add(new("scope", text));
        }
    }
}
