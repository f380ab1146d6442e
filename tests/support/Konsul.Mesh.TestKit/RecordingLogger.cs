using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.TestKit;

public sealed class RecordingLogger(LogLevel minimum = LogLevel.Trace) : ILogger
{
    public ConcurrentQueue<(LogLevel Level, string Text)> Lines { get; } = new();

    public IReadOnlyList<string> Messages => [.. Lines.Select(l => l.Text)];

    public bool Contains(string part) => Lines.Any(l => l.Text.Contains(part, StringComparison.Ordinal));

    public int Count(LogLevel level, string part) => Lines.Count(l => l.Level == level && l.Text.Contains(part, StringComparison.Ordinal));

    /// <summary>A factory that returns this logger for every category.</summary>
    public ILoggerFactory AsFactory() => new Factory(this);

    public override string ToString() => string.Join("; ", Lines.TakeLast(20).Select(l => $"{l.Level} {l.Text}"));

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= minimum;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        Lines.Enqueue((logLevel, formatter(state, exception) + (exception is null ? "" : " " + exception)));

    private sealed class Factory(ILogger logger) : ILoggerFactory
    {
        public ILogger CreateLogger(string categoryName) => logger;

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public void Dispose()
        {
        }
    }
}
