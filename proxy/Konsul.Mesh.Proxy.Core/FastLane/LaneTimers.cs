using Konsul.Mesh.Transport.Connections;

namespace Konsul.Mesh.Proxy.Core.FastLane;

/// <summary>
/// The time limits of one connection in the fast lane. Requests only note when something happened; the timer looks when the limit could be
/// reached at the earliest. The wait for the head of an answer is <see cref="AppClient.AnswerWatch"/>'s.
/// </summary>
internal sealed class LaneTimers : IDisposable
{
    /// <summary>For the rest of a request that has begun to come. Then it is the engine's, which streams it, so an app that answers early still can.</summary>
    private static readonly TimeSpan Gathering = TimeSpan.FromMilliseconds(10);
    private readonly EngineContext _engine;
    private readonly StreamConnection _client;
    private readonly ITimer _look;
    private ITimer? _gathering;
    private long _since;
    private volatile Phase _phase;

    public LaneTimers(EngineContext engine, StreamConnection client)
    {
        (_engine, _client, _since) = (engine, client, engine.Time.GetTimestamp());
        _look = engine.Timers.CreateTimer(static t => ((LaneTimers)t!).Look(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        Look();
    }

    private enum Phase
    {
        Idle,
        Streaming,
        Untimed,
    }

    /// <summary>A part of a request is there.</summary>
    public void Gathers() => _gathering ??= _engine.Timers.CreateTimer(static t => ((LaneTimers)t!).StopGathering(), this, Gathering, Gathering);

    /// <summary>Somebody else keeps the time from here on.</summary>
    public void Pause()
    {
        _phase = Phase.Untimed;
        _gathering?.Dispose();
        _gathering = null;
    }

    /// <summary>A part of an answer goes out. After <see cref="ProxyEngineOptions.RequestIdleTimeout"/> without another the connection is cut.</summary>
    public void Streams() => Enter(Phase.Streaming, _engine.Time.GetTimestamp());

    /// <summary>A request has ended. After <see cref="ProxyEngineOptions.ClientKeepAlive"/> without another, who waits for the next is interrupted.</summary>
    public void Idles(long now) => Enter(Phase.Idle, now);

    public void Dispose()
    {
        Pause();
        _look.Dispose();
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

    private void Look()
    {
        var (idle, silent, phase) = (_engine.Options.ClientKeepAlive, _engine.Options.RequestIdleTimeout, _phase);
        var shortest = idle < silent ? idle : silent;
        var left = phase == Phase.Untimed ? shortest : (phase == Phase.Idle ? idle : silent) - _engine.Time.GetElapsedTime(Volatile.Read(ref _since));
        _look.Change(left > TimeSpan.Zero && left < shortest ? left : shortest, Timeout.InfiniteTimeSpan);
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
