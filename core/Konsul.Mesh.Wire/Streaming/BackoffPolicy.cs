using Konsul.Mesh.Model;
using Konsul.Mesh.Net;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Wire.Streaming;

/// <summary>Exponential back-off with jitter: half of the step is fixed, half random, so that a fleet does not come back in one wave.</summary>
public static class BackoffPolicy
{
    public static TimeSpan Shortest { get; } = TimeSpan.FromMilliseconds(100);

    public static TimeSpan Longest { get; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The first consecutive failure and every sixteenth after it are warnings, so that an outage does not flood the log.
    /// </summary>
    public static LogLevel LevelOf(int failures) => failures % 16 == 1 ? LogLevel.Warning : LogLevel.Debug;

    /// <param name="failures">Failures in a row so far, from 1.</param>
    public static TimeSpan Delay(int failures, IRandom random) =>
        ExponentialBackoff.Delay(failures, Shortest, Longest, random.NextDouble());
}
