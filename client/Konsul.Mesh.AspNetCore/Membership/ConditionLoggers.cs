using Konsul.Mesh.Telemetry.Conditions;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.AspNetCore.Membership;

/// <summary>The app's loggers, except that the member's conditions go to its registry.</summary>
internal sealed class ConditionLoggers(ILoggerFactory loggers, ConditionRegistry conditions) : ILoggerFactory
{
    public ILogger CreateLogger(string categoryName) => new Logger(loggers.CreateLogger(categoryName), conditions);

    public void AddProvider(ILoggerProvider provider) => loggers.AddProvider(provider);

    public void Dispose()
    {
        // The loggers belong to the app.
    }

    private sealed class Logger(ILogger inner, ConditionRegistry conditions) : ILogger
    {
        public bool IsEnabled(LogLevel logLevel) => inner.IsEnabled(logLevel);

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => inner.BeginScope(state);

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (state is ConditionChange change)
            {
                conditions.Apply(change);
            }
            else
            {
                inner.Log(logLevel, eventId, state, exception, formatter);
            }
        }
    }
}
