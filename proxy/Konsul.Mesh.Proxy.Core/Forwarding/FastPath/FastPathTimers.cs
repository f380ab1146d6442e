using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Transport.Connections;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>
/// The idle timeouts of one fast path connection. Requests only record a timestamp, and one timer checks it.
/// <see cref="ResponseTimeoutMonitor"/> covers the wait for response headers.
/// </summary>
internal sealed class FastPathTimers : IDisposable
{
    /// <summary>For the rest of a request that has begun to come. Then it is the engine's, which streams it, so an app that answers early still can.</summary>
    private static readonly TimeSpan Gathering = TimeSpan.FromMilliseconds(10);
    private readonly ProxyEngineOptions _options;
    private readonly TimeProvider _time;
    private readonly StreamConnection _client;
    private readonly ITimer _timer;
    private ITimer? _gathering;
    private long _since;
    private volatile Phase _phase;

    public FastPathTimers(StreamConnection client, ProxyEngineOptions options, TimeProvider time)
    {
        (_client, _options, _time, _since) = (client, options, time, time.GetTimestamp());
        _timer = time.OnCurrentLoop()
            .CreateTimer(static t => ((FastPathTimers)t!).Check(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        Check();
    }

    private enum Phase
    {
        Idle,
        Streaming,
        EventStream,
        Untimed,
    }

    /// <summary>Whether the current response is timed by <see cref="ProxyEngineOptions.StreamIdleTimeout"/>.</summary>
    public bool IsEventStream { get; set; }

    /// <summary>A part of a request is there.</summary>
    public void Gathers() =>
        _gathering ??= _time.OnCurrentLoop().CreateTimer(static t => ((FastPathTimers)t!).StopGathering(), this, Gathering, Gathering);

    /// <summary>Somebody else keeps the time from here on.</summary>
    public void Pause()
    {
        _phase = Phase.Untimed;
        _gathering?.Dispose();
        _gathering = null;
    }

    /// <summary>
    /// A part of a response goes out. After <see cref="ProxyEngineOptions.RequestIdleTimeout"/> without another the connection is cut.
    /// </summary>
    public void Streams() => Enter(IsEventStream ? Phase.EventStream : Phase.Streaming, _time.GetTimestamp());

    /// <summary>A request has ended. After <see cref="ProxyEngineOptions.ClientKeepAlive"/> without another, who waits for the next is interrupted.</summary>
    public void Idles(long now) => Enter(Phase.Idle, now);

    public void Dispose()
    {
        Pause();
        _timer.Dispose();
    }

    private void Enter(Phase phase, long now)
    {
        Volatile.Write(ref _since, now);
        _phase = phase;
    }

    private void StopGathering()
    {
        if (_gathering is { } timer && _client.TryStopGathering())
        {
            timer.Dispose();
        }
    }

    private void Check()
    {
        var (idle, silent, phase) = (_options.ClientKeepAlive, _options.RequestIdleTimeout, _phase);
        var shortest = idle < silent ? idle : silent;
        var timeout = phase switch
        {
            Phase.Idle => idle,
            Phase.Streaming => silent,
            Phase.EventStream => _options.StreamIdleTimeout,
            _ => Timeout.InfiniteTimeSpan,
        };
        var left = timeout == Timeout.InfiniteTimeSpan ? shortest : timeout - _time.GetElapsedTime(Volatile.Read(ref _since));
        _timer.Change(left > TimeSpan.Zero && left < shortest ? left : shortest, Timeout.InfiniteTimeSpan);
        if (left > TimeSpan.Zero)
        {
            return;
        }

        if (phase == Phase.Idle)
        {
            _client.Input.CancelPendingRead();
        }
        else
        {
            _client.Abort();
        }
    }
}
