using Konsul.Mesh.AspNetCore.Configuration;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.AspNetCore.Membership;

/// <summary>The app's loggers for the engine, whose advice names the sidecar's flags. The app's reader needs configuration keys.</summary>
internal sealed class TranslatingLoggers(ILoggerFactory app) : ILoggerFactory
{
    public ILogger CreateLogger(string categoryName) => new Logger(app.CreateLogger(categoryName));

    public void AddProvider(ILoggerProvider provider) => app.AddProvider(provider);

    public void Dispose()
    {
        // The loggers belong to the app.
    }

    private sealed class Logger(ILogger app) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => app.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => app.IsEnabled(logLevel);

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            app.Log(logLevel, eventId, state, exception, (values, error) => SettingNames.Translate(formatter(values, error)));
    }
}
