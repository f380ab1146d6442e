using System.Security.Cryptography;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Client;

/// <summary>Jittered pauses between retries, growing to 5 s. Only a failure that differs from the previous one is a warning.</summary>
internal sealed class Backoff(TimeProvider time, ILogger log, string activity)
{
    private int _failures;
    private string? _reason;

    public Task PauseAsync(KonsulException failure, CancellationToken cancellation)
    {
        var level = failure.Message == _reason ? LogLevel.Debug : LogLevel.Warning;
        log.Log(level, "{Activity} failed and will be retried: {Reason}", activity, failure.Message);
        _reason = failure.Message;
        _failures = Math.Min(_failures + 1, 6);
        var longest = Math.Min(100 << _failures, 5000);
        return Task.Delay(TimeSpan.FromMilliseconds(RandomNumberGenerator.GetInt32(longest / 2, longest)), time, cancellation);
    }

    public void Reset() => (_failures, _reason) = (0, null);
}
