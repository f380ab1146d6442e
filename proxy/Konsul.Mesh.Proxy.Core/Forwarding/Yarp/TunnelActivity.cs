using Konsul.Mesh.Proxy.Core.AccessLogs;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>Counts a tunnel's bytes and detects that it is idle. A message costs one timestamp, and does not reset a timer.</summary>
internal sealed class TunnelActivity : IRelayTraffic, IDisposable
{
    private readonly IdleTimer _idleTimer;

    /// <summary>Null without a timeout, as is <see cref="_timer"/>.</summary>
    private readonly CancellationTokenSource? _idle;
    private readonly ITimer? _timer;

    /// <param name="timeout">May be infinite.</param>
    public TunnelActivity(TimeSpan timeout, TimeProvider time)
    {
        _idleTimer = new IdleTimer(time);
        if (timeout == Timeout.InfiniteTimeSpan)
        {
            return;
        }

        _idle = new CancellationTokenSource();
        _idleTimer.Start(timeout, time.GetTimestamp());
        _timer = time.CreateTimer(static a => ((TunnelActivity)a!).Check(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _timer.Change(timeout, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Canceled when nothing was relayed for the timeout.</summary>
    public CancellationToken Idle => _idle?.Token ?? CancellationToken.None;

    public long BytesReceived { get; private set; }

    public long BytesSent { get; private set; }

    public void Establish() => _idleTimer.Touch();

    public void AddReceived(int bytes)
    {
        BytesReceived += bytes;
        _idleTimer.Touch();
    }

    public void AddSent(int bytes)
    {
        BytesSent += bytes;
        _idleTimer.Touch();
    }

    public void RecordUpstreamReset()
    {
        // The upstream has answered the request, so a reset is only how it ends the tunnel.
    }

    /// <summary>The token's source stays undisposed, because a check may be running. It has no timer or wait handle.</summary>
    public void Dispose() => _timer?.Dispose();

    private void Check()
    {
        var left = _idleTimer.TimeLeft();
        if (left > TimeSpan.Zero)
        {
            _timer!.Change(left, Timeout.InfiniteTimeSpan);
        }
        else
        {
            _idle!.Cancel();
        }
    }
}
