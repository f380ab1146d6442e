using System.Runtime;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Transport.Loops;

/// <summary>
/// Logs slow callbacks, at most once a second with a count of those suppressed, and callbacks that are still blocking the loop. GC and JIT
/// time is excluded. Preemption cannot be, so short stalls are logged at Debug.
/// </summary>
/// <param name="limit">The time limit of one callback.</param>
/// <param name="runtimePauses">Replaces the measured GC and JIT time, which does not follow a simulated clock.</param>
internal sealed class LoopStallMonitor(string loop, TimeSpan limit, TimeProvider time, ILogger log, Func<TimeSpan>? runtimePauses = null)
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>Stalls longer than this multiple of the limit are warnings, because preemption does not explain them.</summary>
    private const int WarningFactor = 20;
    private readonly long _limit = (long)(limit.TotalSeconds * time.TimestampFrequency);
    private volatile object? _running;
    private long _since;
    private long? _lastReport;
    private int _suppressed;
    private long _collections;
    private TimeSpan _compiling;

    /// <summary>Attributes the current loop's running callback to this continuation in reports.</summary>
    public static void AttributeTo(object? callback)
    {
        if (callback is not null && EventLoop.Current is { } current)
        {
            current.Watch._running = callback;
        }
    }

    /// <returns>The current timestamp.</returns>
    public long Begin()
    {
        Volatile.Write(ref _since, time.GetTimestamp());
        return _since;
    }

    /// <summary>Ends the previous callback's measurement and starts the next.</summary>
    public void Next(object callback)
    {
        if (_running is not null)
        {
            Ended();
        }

        _running = callback;
    }

    public void End()
    {
        if (_running is not null)
        {
            Ended();
            _running = null;
        }
    }

    /// <summary>Checks for a blocked loop. Called periodically from another thread.</summary>
    public void CheckBlocked()
    {
        if (_running is { } callback && time.GetElapsedTime(Volatile.Read(ref _since)) is var elapsed && elapsed > Pause)
        {
            log.LogError("{Loop} has been blocked by {Callback} for {Elapsed:0} ms; its connections are stalled", loop, NameOf(callback),
                elapsed.TotalMilliseconds);
        }
    }

    /// <summary>The class and method name, where known. An async method is identified by its state machine type.</summary>
    private static string NameOf(object? callback) => callback switch
    {
        Delegate { Method: var method } => $"{method.DeclaringType?.Name}.{method.Name}",
        Type { IsGenericType: true } box when box.GetGenericArguments()[^1] is { DeclaringType: { } outer } state => $"{outer.Name}.{state.Name}",
        Type type => type.Name,
        _ => NameOf(callback!.GetType()),
    };

    private void Ended()
    {
        var now = time.GetTimestamp();
        var began = _since;
        Volatile.Write(ref _since, now);
        if (now - began > _limit && time.GetElapsedTime(began, now) - RuntimePauses() is var elapsed && elapsed > limit)
        {
            Report(now, elapsed);
        }
    }

    /// <summary>The last GC pause and this thread's JIT time, counting only what is new since the previous call.</summary>
    private TimeSpan RuntimePauses()
    {
        if (runtimePauses is not null)
        {
            return runtimePauses();
        }

        var last = GC.GetGCMemoryInfo(GCKind.Any);
        var collecting = TimeSpan.Zero;
        if (last.Index != _collections)
        {
            _collections = last.Index;
            foreach (var pause in last.PauseDurations)
            {
                collecting += pause;
            }
        }

        var before = _compiling;
        _compiling = JitInfo.GetCompilationTime(currentThread: true);
        return collecting + _compiling - before;
    }

    private void Report(long now, TimeSpan elapsed)
    {
        var level = elapsed > limit * WarningFactor ? LogLevel.Warning : LogLevel.Debug;
        if (!log.IsEnabled(level))
        {
            return;
        }

        if (_lastReport is { } last && time.GetElapsedTime(last, now) < Pause)
        {
            _suppressed++;
            return;
        }

        log.Log(
            level, "{Loop} was blocked by {Callback} for {Elapsed:0.0} ms; {Untold} earlier reports were suppressed", loop,
            NameOf(_running), elapsed.TotalMilliseconds, _suppressed);
        (_lastReport, _suppressed) = (now, 0);
    }
}
