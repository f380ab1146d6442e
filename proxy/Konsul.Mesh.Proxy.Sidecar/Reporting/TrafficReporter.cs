using Grpc.Core;
using Konsul.Mesh.Model;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Telemetry.Conditions;
using Konsul.Mesh.Wire.Streaming;
using Konsul.Mesh.Wire.V1;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Sidecar.Reporting;

/// <summary>
/// Sends traffic, taps and keepalives to the server that holds the discovery stream. It never chooses a server or closes a connection,
/// and no failure of it affects the proxy.
/// </summary>
internal sealed class TrafficReporter : IAsyncDisposable
{
    private const int MinIntervalMs = 100;
    private const int MaxIntervalMs = 300_000;
    private const int TapsPerMessage = 32;

    /// <summary>In a large mesh, intervals end on multiples of this on the clock. A server handles reports faster in batches.</summary>
    private const int SlotMs = 250;
    private static readonly TimeSpan DefaultInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan FirstBackoff = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan UnsupportedBackoff = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan ExitTimeout = TimeSpan.FromMilliseconds(500);

    private readonly IReportSource? _source;
    private readonly StreamKeepalive _keepalive;
    private readonly ProxyNode _node;
    private readonly Func<ReportTarget?> _target;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly IntervalBuffer _buffer;
    private readonly ReportSchedule _schedule = new(SystemRandom.Instance.Next(ReportSchedule.MaxIntervalsPerReport));
    private readonly PeriodicTimer _timer;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _collecting;
    private readonly Task _streaming;
    private volatile Task _stream = Task.CompletedTask;
    private TaskCompletionSource _targetChanged = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile TaskCompletionSource _keepaliveDue = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile TaskCompletionSource _limitsDue = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task? _stopping;
    private int _failures;
    private TimeSpan _interval = DefaultInterval;

    /// <summary>Starts reporting.</summary>
    /// <param name="source">Null to send only keepalives.</param>
    /// <param name="target">Returns null while there is no discovery stream. Announce changes with <see cref="OnTargetChanged"/>.</param>
    public TrafficReporter(
        IReportSource? source, ProxyNode node, StreamKeepalive keepalive, Func<ReportTarget?> target, TimeProvider time, ILogger log)
    {
        (_source, _node, _keepalive, _target, _time, _log) = (source, node, keepalive, target, time, log);
        _buffer = new IntervalBuffer(time);
        _timer = new PeriodicTimer(DefaultInterval, time);
        (_collecting, _streaming) = (CollectAsync(), StreamAsync());
    }

    /// <summary>Those that last are sent with each status.</summary>
    public ConditionRegistry? Conditions { get; init; }

    private ITapSource? Taps => _source as ITapSource;

    public void OnTargetChanged() => Volatile.Read(ref _targetChanged).TrySetResult();

    /// <summary>Sends the last interval, if a stream is open.</summary>
    public ValueTask DisposeAsync() => new(_stopping ??= StopAsync());

    private async Task StopAsync()
    {
        _timer.Dispose();
        await _collecting;
        if (_source is not null)
        {
            Collect(isLast: true);
            await _stream.WaitAsync(ExitTimeout, _time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await _stop.CancelAsync();
        await _streaming.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
    }

    private async Task CollectAsync()
    {
        var quietIntervals = 0;
        while (_source is not null && await _timer.WaitForNextTickAsync())
        {
            if (_keepalive.ReconnectSpread > TimeSpan.Zero && _interval.TotalMilliseconds % SlotMs == 0)
            {
                var late = ((_time.GetUtcNow().Millisecond + (SlotMs / 2)) % SlotMs) - (SlotMs / 2);
                SetPeriod(_interval - TimeSpan.FromMilliseconds(late));
            }
            else if (_timer.Period != _interval)
            {
                SetPeriod(_interval);
            }

            if (_schedule.EndInterval())
            {
                Collect(isLast: false);
                quietIntervals = 0;
                continue;
            }

            _source.CountOverdueCalls();
            quietIntervals++;
            var canWaitAnother = (quietIntervals + 1) * _interval <= _keepalive.Interval;
            if (!canWaitAnother)
            {
                _keepaliveDue.TrySetResult();
                quietIntervals = 0;
            }
        }
    }

    private void SetPeriod(TimeSpan period)
    {
        try
        {
            _timer.Period = period;
        }
        catch (ObjectDisposedException)
        {
            // The reporter is stopping.
        }
    }

    private void Collect(bool isLast)
    {
        var interval = _source!.Collect();
        interval.Last = isLast;
        interval.NextDurationMs = _schedule.Promised > 1 ? (uint)(_schedule.Promised * _interval.TotalMilliseconds) : 0;
        _buffer.Add(interval);
    }

    private async Task StreamAsync()
    {
        var (failed, failedAt, backoff) = ((ReportTarget?)null, 0L, TimeSpan.Zero);
        while (true)
        {
            _stop.Token.ThrowIfCancellationRequested();
            var (changed, target) = (WatchTarget(), _target());
            var left = backoff - _time.GetElapsedTime(failedAt);
            if (target is null || (target == failed && left > TimeSpan.Zero))
            {
                await Pause.UntilAsync(changed, target is null ? Timeout.InfiniteTimeSpan : left, _time, _stop.Token);
                continue;
            }

            var stream = StreamOnceAsync(target);
            _stream = stream;
            (failed, backoff, failedAt) = (target, await stream, _time.GetTimestamp());
        }
    }

    /// <summary>Call it before reading the target.</summary>
    private TaskCompletionSource WatchTarget()
    {
        Interlocked.Exchange(ref _targetChanged, new(TaskCreationOptions.RunContinuationsAsynchronously));
        return _targetChanged;
    }

    /// <returns>How long to wait before trying the same target again.</returns>
    private async Task<TimeSpan> StreamOnceAsync(ReportTarget target)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        using var idle = new PeriodicTimer(Timeout.InfiniteTimeSpan, _time.OnSharedTick());
        try
        {
            using var call = new Traffic.TrafficClient(target.Invoker).Report(target.Token.Headers, cancellationToken: ended.Token);

            // The receiver reports the call's status, also after a failed write.
            Task[] helpers = [SendAsync(call.RequestStream, idle, ended.Token), FollowAsync(target, ended)];
            try
            {
                await ReceiveAsync(call.ResponseStream, target, idle, ended.Token);
            }
            finally
            {
                Taps?.UseTaps([]);
                await ended.CancelAsync();
                await Task.WhenAll(helpers).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.Unimplemented)
        {
            _log.LogDebug("The server does not accept traffic reports.");
            _keepalive.Acknowledge(new KeepaliveAck());
            return UnsupportedBackoff;
        }
        catch (Exception e)
        {
            // The discovery stream logs outages, so only a lasting failure of this stream alone is worth a warning.
            var level = _failures == 5 && target == _target() ? LogLevel.Warning : LogLevel.Debug;
            _log.Log(level, "The traffic report stream failed: {Reason}", e is RpcException rpc ? rpc.Status.Detail : e.Message);
        }

        return ExponentialBackoff.Delay(++_failures, FirstBackoff, MaxBackoff);
    }

    /// <summary>Ends the call once discovery has moved. It stays while discovery has no stream, which is the case during a drain.</summary>
    private async Task FollowAsync(ReportTarget target, CancellationTokenSource ended)
    {
        while (WatchTarget() is var changed && (_target() ?? target) == target)
        {
            await changed.Task.WaitAsync(ended.Token);
        }

        await ended.CancelAsync();
    }

    private async Task ReceiveAsync(
        IAsyncStreamReader<ReportControl> controls, ReportTarget target, PeriodicTimer idle, CancellationToken cancellation)
    {
        await foreach (var control in controls.ReadAllAsync(cancellation))
        {
            _failures = control is { Acknowledged: > 0 } or { IntervalMs: 0, Keepalive: not null } ? 0 : _failures;
            _buffer.Acknowledge(control.Acknowledged);
            var interval = TimeSpan.FromMilliseconds(Math.Clamp(control.IntervalMs, MinIntervalMs, MaxIntervalMs));
            if (control.IntervalMs > 0 && interval != _interval)
            {
                SetPeriod(_interval = interval);
            }

            _schedule.IntervalsPerReport = (int)control.IntervalsPerReport;
            if (control.Taps is { } taps)
            {
                Taps?.UseTaps(taps.Taps);
            }

            if (control.DescribeRateLimits)
            {
                _limitsDue.TrySetResult();
            }

            if (control.Keepalive is { } ack && target == _target())
            {
                _keepalive.Acknowledge(ack);

                // Where intervals are short enough, every keepalive goes with the end of one.
                var period = _source is not null && _interval <= _keepalive.Interval ? Timeout.InfiniteTimeSpan : _keepalive.Interval;
                if (idle.Period != period)
                {
                    idle.Period = period;
                }
            }
            else if (control is { Keepalive: null, IntervalMs: > 0 })
            {
                _keepalive.Acknowledge(_source is null ? throw new RpcException(new Status(StatusCode.Unimplemented, "")) : new());
            }
        }
    }

    private async Task SendAsync(IClientStreamWriter<ProxyReport> reports, PeriodicTimer idle, CancellationToken cancellation)
    {
        // A server offers taps to a stream whose first message has a status, so a source without taps sends its status separately.
        var first = new ProxyReport { Node = _node, Status = Taps is null ? null : Status(), Keepalive = Keepalive() };
        await reports.WriteAsync(first, cancellation);
        if (first.Status is null && Status() is { } status)
        {
            await reports.WriteAsync(new ProxyReport { Status = status }, cancellation);
        }

        var (sent, tapped, due) = (0UL, Task.CompletedTask, idle.WaitForNextTickAsync(cancellation).AsTask());
        while (true)
        {
            var (added, report) = (_buffer.Added, new ProxyReport());
            if (_buffer.After(sent) is { } interval)
            {
                (report.Status, report.Keepalive) = (Status(), Keepalive());
                report.Intervals.Add(interval);
                await reports.WriteAsync(report, cancellation);
                sent = interval.Sequence;
                if (interval.Last)
                {
                    await reports.CompleteAsync();
                    return;
                }

                continue;
            }

            while (report.Taps.Count < TapsPerMessage && Taps?.ReadTap() is { } tap)
            {
                report.Taps.Add(tap);
            }

            if (due.IsCompleted && await due)
            {
                (report.Keepalive, due) = (Keepalive(), idle.WaitForNextTickAsync(cancellation).AsTask());
            }

            if (_keepaliveDue.Task.IsCompleted)
            {
                _keepaliveDue = new(TaskCreationOptions.RunContinuationsAsynchronously);
                report.Keepalive = Keepalive();
            }

            if (_limitsDue.Task.IsCompleted)
            {
                _limitsDue = new(TaskCreationOptions.RunContinuationsAsynchronously);
                report.RateLimits = _source?.DescribeRateLimits();
            }

            if (report.Taps.Count > 0 || report.Keepalive is not null || report.RateLimits is not null)
            {
                await reports.WriteAsync(report, cancellation);
                continue;
            }

            tapped = tapped.IsCompleted ? Taps?.WaitForTapAsync(cancellation) ?? due : tapped;
            await await Task.WhenAny(added, tapped, due, _keepaliveDue.Task, _limitsDue.Task);
        }
    }

    private Keepalive Keepalive() => new() { Heartbeat = _keepalive.Heartbeat };

    private ProxyStatus? Status()
    {
        var status = _source?.Status(_node.Version, _time.GetUtcNow());
        status?.Conditions.Add(Conditions?.Lasting.Select(ReportMapping.ToWire) ?? []);
        return status;
    }
}
