using Konsul.Mesh.Proxy.Core.AccessLogs;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Traffic;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>
/// Counts a tunnel's bytes, and detects that it is idle or cut. A message costs one timestamp, and does not reset a timer.
/// </summary>
internal sealed class TunnelActivity : IRelayTraffic, IDisposable
{
    /// <summary>So late in the idle timeout, an end is taken for the same timeout of the next proxy, which may expire first.</summary>
    private const double LastShareOfTimeout = 0.05;

    private readonly IdleTimer _idleTimer;
    private readonly TimeSpan _timeout;

    /// <summary>Null without a timeout, as is <see cref="_timer"/>.</summary>
    private readonly CancellationTokenSource? _idle;
    private readonly ITimer? _timer;
    private WebSocketFrames _fromClient;
    private WebSocketFrames _fromUpstream;

    /// <param name="timeout">May be infinite.</param>
    public TunnelActivity(TimeSpan timeout, TimeProvider time)
    {
        _idleTimer = new IdleTimer(time);
        _timeout = timeout;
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

    public bool IsWebSocket { get; init; }

    /// <summary>Whether the upstream has reset it or, for a WebSocket, has ended it in any way before either side's Close frame.</summary>
    public bool IsCut { get; private set; }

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

    public void Inspect(ReadOnlySpan<byte> chunk, bool isFromClient)
    {
        if (!IsWebSocket)
        {
            return;
        }

        ref var frames = ref isFromClient ? ref _fromClient : ref _fromUpstream;
        frames.Read(chunk);
    }

    public void RecordUpstreamEnd(bool isReset, bool isExpected)
    {
        var isAbnormal = IsWebSocket ? !_fromClient.MayHaveClosed && !_fromUpstream.MayHaveClosed : isReset;
        var isAlmostIdle = _idle is not null && _idleTimer.TimeLeft() < _timeout * LastShareOfTimeout;
        IsCut = isAbnormal && !isExpected && !isAlmostIdle;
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
