using System.Diagnostics.CodeAnalysis;
using System.IO.Pipelines;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Transport.Loops;

/// <summary>
/// A thread that waits for descriptors and runs their continuations inline. Each turn runs the ready handlers, their batched system calls,
/// posted work, end-of-turn work and then some background work. Code on it must not block or run for long.
/// </summary>
/// <remarks>
/// It sets no <see cref="SynchronizationContext"/>, so continuations run inline, on the thread that completes the operation.
/// Continuations thus stay on the loop, and one that has left returns with its next I/O completion.
/// </remarks>
[SuppressMessage("Interoperability", "CA1416", Justification = "Its constructor requires Linux.")]
public sealed class EventLoop : PipeScheduler, IAsyncDisposable
{
    /// <summary>The maximum rounds of batched calls in one turn before epoll is polled again.</summary>
    private const int MaxBatchRounds = 8;

    [ThreadStatic]
    private static EventLoop? _current;
    private readonly Epoll _epoll = new();
    private readonly Registrations _registrations = new();
    private readonly WorkQueue _posted = new();
    private readonly WorkQueue _atTurnEnd = new();
    private readonly CallBatch _calls = new();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ILogger _log;
    private readonly bool _runsOnSystemTime;
    private readonly SlicePolicy _slices;
    private volatile int _turn;
    private volatile bool _isStopping;
    private volatile bool _isCpuTimeRequested;
    private int _isAsleep;

    [SupportedOSPlatform("linux")]
    internal EventLoop(EventLoops all, int index, EventLoopOptions options, ILogger log)
    {
        (All, Index, Name, _log) = (all, index, $"loop {index}", log);
        Watch = new LoopStallMonitor(Name, options.SlowCallback, options.Time, log);
        _slices = new SlicePolicy(options.Time.TimestampFrequency);
        Time = new LoopTime(this, options.Time);
        _runsOnSystemTime = ReferenceEquals(options.Time, TimeProvider.System);
        new Thread(() => Run(options.ArePinned)) { IsBackground = true, Name = Name }.UnsafeStart();
    }

    /// <summary>The current thread's loop; null on other threads.</summary>
    public static EventLoop? Current => _current;

    /// <summary>The group that this loop belongs to.</summary>
    public EventLoops All { get; }

    /// <summary>The zero-based index in its group.</summary>
    public int Index { get; }

    public string Name { get; }

    /// <summary>The clock whose timers fire on this loop.</summary>
    public TimeProvider Time { get; }

    public bool IsCurrent => ReferenceEquals(_current, this);

    /// <summary>Only for code that runs on this loop.</summary>
    public BackgroundQueue Background { get; } = new();

    /// <summary>Counts turns.</summary>
    public int Turn => _turn;

    internal LoopStallMonitor Watch { get; }

    /// <summary>CPU time that its thread had used when it last ran after <see cref="RequestCpuTime"/>.</summary>
    internal TimeSpan CpuTime { get; private set; }

    /// <summary>The same clock, with timers that fire on this loop. For the system clock, that is normally <see cref="Time"/>.</summary>
    public TimeProvider Adopt(TimeProvider time) =>
        _runsOnSystemTime && ReferenceEquals(time, TimeProvider.System) ? Time : new PostingTime(this, time);

    /// <summary>Queues work to run on the loop in order, never inline. Thread-safe.</summary>
    public void Post(IThreadPoolWorkItem work) => Add(_posted, work);

    /// <summary>Queues work for the end of the turn, to coalesce operations such as flushes.</summary>
    public void AtTurnEnd(IThreadPoolWorkItem work) => Add(_atTurnEnd, work);

    public override void Schedule(Action<object?> action, object? state) => Post(new ScheduledAction(action, state));

    /// <summary>Stops the loop. Posted work still runs, and pending I/O is aborted.</summary>
    public ValueTask DisposeAsync()
    {
        _isStopping = true;
        _epoll.Wake();
        return new ValueTask(_ended.Task);
    }

    /// <summary>Requests a CPU time sample without waking the loop. Thread-safe.</summary>
    internal void RequestCpuTime() => _isCpuTimeRequested = true;

    /// <summary>Adds a call to the batch that runs after the ready handlers. Call it on the loop.</summary>
    internal void Gather(IGatheredCall call) => _calls.Add(call);

    /// <summary>Registers a handler and watches its descriptor.</summary>
    /// <returns>For <see cref="Unregister"/>.</returns>
    /// <exception cref="ObjectDisposedException">The loop has stopped.</exception>
    /// <exception cref="SocketException">The system's limit on watched descriptors is reached.</exception>
    internal ulong Register(SafeHandle descriptor, IReadinessHandler handler, Readiness wanted)
    {
        if (TryRegister(handler, out var key) && TryWatch(descriptor, key, wanted, isNew: true))
        {
            return key;
        }

        Unregister(key);
        ObjectDisposedException.ThrowIf(_isStopping, this);
        throw new SocketException((int)SocketError.NoBufferSpaceAvailable);
    }

    /// <summary>The handler is aborted when the loop stops, and gets events after <see cref="TryWatch"/>.</summary>
    /// <returns>False if the loop is stopping.</returns>
    internal bool TryRegister(IReadinessHandler handler, out ulong key)
    {
        key = _registrations.Add(handler);
        return !_isStopping;
    }

    /// <inheritdoc cref="Epoll.TryWatch"/>
    internal bool TryWatch(SafeHandle descriptor, ulong key, Readiness wanted, bool isNew)
    {
        try
        {
            return _epoll.TryWatch(descriptor, key, wanted, isNew);
        }
        catch (ObjectDisposedException)
        {
            return false;
        }
    }

    /// <param name="descriptor">Null if it is not watched, or is about to be closed and no other process has it.</param>
    internal void Unregister(ulong key, SafeHandle? descriptor = null)
    {
        try
        {
            if (descriptor is not null)
            {
                _epoll.Forget(descriptor);
            }
        }
        catch (ObjectDisposedException)
        {
            // The loop or the socket has already been closed.
        }

        _registrations.Remove(key);
    }

    private void Add(WorkQueue queue, IThreadPoolWorkItem work)
    {
        if (!queue.TryAdd(work))
        {
            System.Threading.ThreadPool.UnsafeQueueUserWorkItem(work, preferLocal: false);
        }
        else if (!IsCurrent && Interlocked.Exchange(ref _isAsleep, 0) == 1)
        {
            _epoll.Wake();
        }
    }

    private void Run(bool isPinned)
    {
        _current = this;
        Libc.SetShortSlices(_slices.WantsShortSlices);
        if (isPinned && !CoreAffinity.TryPin(Index))
        {
            _log.LogWarning("{Loop} cannot be pinned to a core and runs unpinned", Name);
        }

        while (!_isStopping)
        {
            RunTurn();
        }

        foreach (var handler in _registrations.All())
        {
            handler.Abort();
        }

        Background.Close();
        RunBackground();
        Execute(_posted.Close());
        Execute(_atTurnEnd.Close());
        _current = null;
        _epoll.Dispose();
        _calls.Dispose();
        _ended.SetResult();
    }

    /// <summary>A separate method, because the JIT never recompiles a method that does not return as hot code.</summary>
    private void RunTurn()
    {
        var count = _epoll.Wait(MayBlock());
        Volatile.Write(ref _isAsleep, 0);
        _turn++;
        Background.BeginTurn();
        if (_slices.CountTurn(Watch.Begin()))
        {
            Libc.SetShortSlices(_slices.WantsShortSlices);
        }

        for (var i = 0; i < count; i++)
        {
            var (key, readiness) = _epoll[i];
            if (_registrations.Find(key) is { } handler)
            {
                Dispatch(handler, readiness);
            }
        }

        var waves = 0;
        do
        {
            Execute(ReadOnlySpan<IThreadPoolWorkItem>.CastUp<IGatheredCall>(CollectionsMarshal.AsSpan(_calls.Make())));
            Execute(_posted.Take());
            Execute(_atTurnEnd.Take());
        }
        while (!_calls.IsEmpty && ++waves < MaxBatchRounds);

        Background.CountEvents(count);
        RunBackground();
        if (_isCpuTimeRequested)
        {
            (_isCpuTimeRequested, CpuTime) = (false, Libc.ThreadTime());
        }

        Watch.End();
    }

    private void RunBackground()
    {
        while (Background.Take() is { } work)
        {
            Execute(new ReadOnlySpan<IThreadPoolWorkItem>(in work));
        }
    }

    private bool MayBlock()
    {
        if (!_posted.IsEmpty || !_atTurnEnd.IsEmpty || !_calls.IsEmpty || !Background.IsEmpty)
        {
            return false;
        }

        // Later producers see the flag and wake the loop. Earlier work is seen by the check below.
        Interlocked.Exchange(ref _isAsleep, 1);
        return _posted.IsEmpty && _atTurnEnd.IsEmpty;
    }

    private void Dispatch(IReadinessHandler handler, Readiness readiness)
    {
        Watch.Next(handler);
        try
        {
            handler.OnReady(readiness);
        }
        catch (Exception e)
        {
            _log.LogError(e, "{Loop}: unhandled connection error", Name);
        }
    }

    private void Execute(List<IThreadPoolWorkItem> all) => Execute(CollectionsMarshal.AsSpan(all));

    private void Execute(ReadOnlySpan<IThreadPoolWorkItem> all)
    {
        for (var i = 0; i < all.Length; i++)
        {
            Watch.Next(all[i]);
            try
            {
                all[i].Execute();
            }
            catch (Exception e)
            {
                // One connection's failure must not stop the loop.
                _log.LogError(e, "{Loop}: posted work failed", Name);
            }
        }
    }
}
