using System.Net;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Api.InFlight;

/// <summary>
/// One request as a <see cref="MemoryBudget"/> sees it: whose it is, and whether it waits for its client. Thread-safe, because the watches
/// of one etcd stream run side by side.
/// </summary>
public sealed class Exchange(HttpContext http, TimeProvider time)
{
    /// <summary>A transfer without visible progress counts as stalled only after the time that it would take at this rate.</summary>
    private const double ExpectedBytesPerSecond = 1024 * 1024;

    private readonly Lock _lock = new();
    private int _transfers;
    private long _lastProgress;
    private TimeSpan _expected;
    private bool _hasEnded;

    public IPAddress Client { get; } = http.Connection.RemoteIpAddress ?? IPAddress.None;

    /// <summary>How long the client has neither sent nor taken what it should. At most zero while the server is the one at work.</summary>
    internal TimeSpan StalledFor
    {
        get
        {
            lock (_lock)
            {
                return _transfers == 0 ? TimeSpan.Zero : time.GetElapsedTime(_lastProgress) - _expected;
            }
        }
    }

    /// <summary>Marks the request as waiting for its client, until the result is disposed.</summary>
    /// <param name="bytes">The size of a transfer that is too large to count as one step.</param>
    public Transfer AwaitClient(long bytes = 0)
    {
        lock (_lock)
        {
            var expected = TimeSpan.FromSeconds(bytes / ExpectedBytesPerSecond);
            if (_transfers++ == 0)
            {
                (_lastProgress, _expected) = (time.GetTimestamp(), TimeSpan.Zero);
            }

            _expected = expected > _expected ? expected : _expected;
        }

        return new Transfer(this);
    }

    /// <summary>Call before the request returns. Its context then serves the next one, which must not be aborted in its place.</summary>
    public void End()
    {
        lock (_lock)
        {
            _hasEnded = true;
        }
    }

    internal void Abort()
    {
        lock (_lock)
        {
            if (!_hasEnded)
            {
                http.Abort();
            }
        }
    }

    internal void EndTransfer()
    {
        lock (_lock)
        {
            _transfers--;
            _lastProgress = time.GetTimestamp();
        }
    }
}
