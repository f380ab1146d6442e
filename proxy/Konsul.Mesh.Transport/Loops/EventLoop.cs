using System.IO.Pipelines;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Transport.Loops;

/// <summary>
/// One thread that waits for its descriptors and runs at once what follows from that: a turn is all that was ready together, the calls that were gathered by
/// that, then the posted work, then the work for its end. Nothing on it may block or take long.
/// </summary>
/// <remarks>
/// It sets no <see cref="SynchronizationContext"/>: with one, whatever awaits by <c>ConfigureAwait(false)</c> would leave for the thread pool. Without one,
/// what is completed on the loop goes on there, and what was continued elsewhere comes back with its next bytes.
/// </remarks>
public sealed class EventLoop : PipeScheduler, IAsyncDisposable
{
    /// <summary>Times that gathered calls lead to others in one turn, before it is looked whether anybody else is ready.</summary>
    private const int MostWaves = 8;

    [ThreadStatic]
    private static EventLoop? _current;
    private readonly Epoll _epoll = new();
    private readonly Registrations _registrations = new();
    private readonly WorkQueue _posted = new();
    private readonly WorkQueue _atTurnEnd = new();
    private readonly CallBatch _calls = new();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ILogger _log;
    private readonly SlicePolicy _slices;
    private volatile int _turn;
    private volatile bool _isStopping;
    private volatile bool _isAskedForUsed;
    private int _isAsleep;

    internal EventLoop(EventLoops all, int index, EventLoopOptions options, ILogger log)
    {
        (All, Index, Name, _log) = (all, index, $"loop {index}", log);
        Watch = new LoopStallMonitor(Name, options.SlowCallback, options.Time, log);
        _slices = new SlicePolicy(options.Time.TimestampFrequency);
        Time = new LoopTime(this, options.Time);
        new Thread(() => Run(options.ArePinned)) { IsBackground = true, Name = Name }.UnsafeStart();
    }

    /// <summary>Whose thread this is; null on all others.</summary>
    public static EventLoop? Current => _current;

    /// <summary>The loops that it is one of.</summary>
    public EventLoops All { get; }

    /// <summary>Its place among them, from 0.</summary>
    public int Index { get; }

    public string Name { get; }

    /// <summary>The clock whose timers fire on this loop.</summary>
    public TimeProvider Time { get; }

    public bool IsCurrent => ReferenceEquals(_current, this);

    internal LoopStallMonitor Watch { get; }

    /// <summary>CPU time that its thread had used when it last ran after <see cref="AskForUsed"/>.</summary>
    internal TimeSpan Used { get; private set; }

    /// <summary>Counts turns.</summary>
    internal int Turn => _turn;

    /// <summary>From any thread; runs on the loop, in order. Never at once, also not on the loop itself.</summary>
    public void Post(IThreadPoolWorkItem work) => Add(_posted, work);

    /// <summary>The same, after all else of the turn: for what should be done once for much that happened together.</summary>
    public void AtTurnEnd(IThreadPoolWorkItem work) => Add(_atTurnEnd, work);

    public override void Schedule(Action<object?> action, object? state) => Post(new ScheduledAction(action, state));

    /// <summary>Ends it. Posted work is still done; whoever waits for a descriptor is told that it is in vain.</summary>
    public ValueTask DisposeAsync()
    {
        _isStopping = true;
        _epoll.Wake();
        return new ValueTask(_ended.Task);
    }

    /// <summary>From any thread; wakes nobody.</summary>
    internal void AskForUsed() => _isAskedForUsed = true;

    /// <summary>On the loop: makes a call as soon as those who are ready now have asked for theirs.</summary>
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
    /// <returns>False when it may be too late for that.</returns>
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

    /// <param name="key">Of the handler.</param>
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
            // The loop, or somebody who closed the socket without asking.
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

        Execute(_posted.Close());
        Execute(_atTurnEnd.Close());
        _current = null;
        _epoll.Dispose();
        _calls.Dispose();
        _ended.SetResult();
    }

    /// <summary>A method of its own, since one that never returns is never compiled anew as hot code.</summary>
    private void RunTurn()
    {
        var count = _epoll.Wait(MayBlock());
        Volatile.Write(ref _isAsleep, 0);
        _turn++;
        if (_slices.CountTurn(Watch.Begin()))
        {
            Libc.SetShortSlices(_slices.WantsShortSlices);
        }

        for (var i = 0; i < count; i++)
        {
            var (key, readiness) = _epoll[i];
            if (_registrations.Find(key) is { } handler)
            {
                Tell(handler, readiness);
            }
        }

        var waves = 0;
        do
        {
            Execute(ReadOnlySpan<IThreadPoolWorkItem>.CastUp<IGatheredCall>(CollectionsMarshal.AsSpan(_calls.Make())));
            Execute(_posted.Take());
            Execute(_atTurnEnd.Take());
        }
        while (!_calls.IsEmpty && ++waves < MostWaves);

        if (_isAskedForUsed)
        {
            (_isAskedForUsed, Used) = (false, Libc.ThreadTime());
        }

        Watch.End();
    }

    private bool MayBlock()
    {
        if (!_posted.IsEmpty || !_atTurnEnd.IsEmpty || !_calls.IsEmpty)
        {
            return false;
        }

        // Who adds work from here on sees that it must wake the loop; what was added before is seen here.
        Interlocked.Exchange(ref _isAsleep, 1);
        return _posted.IsEmpty && _atTurnEnd.IsEmpty;
    }

    private void Tell(IReadinessHandler handler, Readiness readiness)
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
                // One connection's trouble; the others go on.
                _log.LogError(e, "{Loop}: posted work failed", Name);
            }
        }
    }
}
