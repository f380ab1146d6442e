using System.Runtime;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Transport.Loops;

/// <summary>
/// Reports what keeps a loop for too long: once a second at most, with the number of those not told; and what does not end, while it lasts. What the collector
/// and the JIT take is not the callback's. What other threads take of a busy core cannot be told apart, so short ones are for those who look (level debug).
/// </summary>
/// <param name="loop">Its name.</param>
/// <param name="limit">For one callback.</param>
/// <param name="time">The clock.</param>
/// <param name="log">Gets the reports.</param>
internal sealed class LoopStallMonitor(string loop, TimeSpan limit, TimeProvider time, ILogger log)
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>Longer than a busy machine gives its other threads the core.</summary>
    private const int ManyLimits = 20;
    private readonly long _limit = (long)(limit.TotalSeconds * time.TimestampFrequency);
    private volatile object? _running;
    private long _since;
    private long? _lastReport;
    private int _untold;
    private long _collections;
    private TimeSpan _compiling;

    /// <summary>What runs on this thread's loop, if it is one, is only the way to that: a report should name it.</summary>
    public static void GoOnWith(object? callback)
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

    /// <summary>What ran before has ended.</summary>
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

    /// <summary>From another thread, now and then.</summary>
    public void Look()
    {
        if (_running is { } callback && time.GetElapsedTime(Volatile.Read(ref _since)) is var elapsed && elapsed > Pause)
        {
            log.LogError("{Loop} has been blocked by {Callback} for {Elapsed:0} ms; its connections are stalled", loop, NameOf(callback),
                elapsed.TotalMilliseconds);
        }
    }

    /// <summary>Class and method, as far as they can be told: an asynchronous method is known by the type of its state.</summary>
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

    /// <summary>The last collection and what was compiled on this thread, each if it is new since the last question.</summary>
    private TimeSpan RuntimePauses()
    {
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
        var level = elapsed > limit * ManyLimits ? LogLevel.Warning : LogLevel.Debug;
        if (!log.IsEnabled(level))
        {
            return;
        }

        if (_lastReport is { } last && time.GetElapsedTime(last, now) < Pause)
        {
            _untold++;
            return;
        }

        log.Log(
            level, "{Loop} was blocked by {Callback} for {Elapsed:0.0} ms; {Untold} earlier reports were suppressed", loop,
            NameOf(_running), elapsed.TotalMilliseconds, _untold);
        (_lastReport, _untold) = (now, 0);
    }
}
