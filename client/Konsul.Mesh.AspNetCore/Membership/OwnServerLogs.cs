using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.AspNetCore.Membership;

/// <summary>
/// Passes what the probe and admin ports log to the app's loggers. Their web host's own events are dropped: they would be taken for the
/// app's, and log every probe as a request.
/// </summary>
internal sealed class OwnServerLogs(ILoggerFactory loggers) : ILoggerProvider
{
    public ILogger CreateLogger(string categoryName) =>
        categoryName.StartsWith("Microsoft.", StringComparison.Ordinal) ? NullLogger.Instance : loggers.CreateLogger(categoryName);

    public void Dispose()
    {
        // The loggers belong to the app.
    }
}
