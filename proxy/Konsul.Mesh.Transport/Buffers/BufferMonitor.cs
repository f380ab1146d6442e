namespace Konsul.Mesh.Transport.Buffers;

/// <summary>Keeps a <see cref="BufferBudget"/> in step with the memory of the process, and sheds load when backpressure fails.</summary>
public sealed class BufferMonitor(long memoryLimit, BufferBudget budget, IProcessMemory memory, BlockPool pool)
{
    /// <summary>Once a request has been queued this long, streams that have been stalled as long make room for it.</summary>
    public static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan BusyInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan IdleInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>Without any activity, only memory outside the budget and the managed heap can grow.</summary>
    private static readonly TimeSpan DormantInterval = TimeSpan.FromSeconds(5);

    /// <summary>Keeps sampling to a few percent of a core, however many sockets are busy.</summary>
    private static readonly TimeSpan IntervalPerHolder = TimeSpan.FromMicroseconds(20);

    private readonly Lock _lock = new();

    /// <summary>Guards the holders. The event loops take only <see cref="_lock"/>, and so never wait for a sample.</summary>
    private readonly Lock _sampling = new();
    private TimeSpan _sinceRelease;
    private long _leastSinceRelease;
    private long _allocated;

    /// <summary>Limits the budget for the life of the process, if its cgroup has a memory limit. Only a program may call this.</summary>
    public static void StartForProcess(BufferBudget budget, ProcessMemory memory)
    {
        if (CgroupMemory.Find("/") is { } cgroup)
        {
            ProcessMemory.LiftHeapLimit(cgroup.Limit);
            budget.HotRestart.ReadCgroupUsage = cgroup.ReadUsage;
            var monitor = new BufferMonitor(cgroup.Limit, budget, memory, budget.Pool);
            monitor.Sample(TimeSpan.Zero);
            budget.Refresh = monitor.ResizeIfAllocated;
            budget.MakeRoom = monitor.MakeRoom;

            // The thread pool is busiest when samples matter most.
            new Thread(monitor.Run) { IsBackground = true, Name = "Buffer monitor" }.Start();
        }
    }

    public void Sample(TimeSpan elapsed)
    {
        using var sampling = _sampling.EnterScope();
        budget.DecayStarting();
        pool.TrimToBudget();
        budget.Holders.Sample(elapsed);
        if (Resize(elapsed))
        {
            budget.Holders.Sample(TimeSpan.Zero);
        }

        if (budget.Excess is > 0 and var excess)
        {
            budget.Holders.Shed(excess, excess > memoryLimit / 32 ? 2 * BusyInterval : TimeSpan.FromSeconds(1));
        }

        if (budget.Admission.Advance(elapsed) >= StallTimeout)
        {
            budget.Holders.Shed(budget.Size / 16, StallTimeout);
        }
    }

    /// <summary>Samples, and blocks for up to <paramref name="longest"/> if nothing has happened since the previous call.</summary>
    /// <returns>The time until the next call.</returns>
    internal TimeSpan SampleAndRest(TimeSpan elapsed, TimeSpan longest)
    {
        var wasActive = budget.Activity.Reset();
        Sample(elapsed);
        if (budget is not { Holders.Count: 0, Admission.Count: 0, Expected: 0 })
        {
            return BusyInterval + (budget.Holders.Count * IntervalPerHolder);
        }

        if (wasActive)
        {
            return IdleInterval;
        }

        return budget.Activity.Wait(longest) ? BusyInterval : TimeSpan.Zero;
    }

    /// <summary>Collects garbage, and if that is not enough, resets stalled transfers. The alternative is to be killed.</summary>
    /// <param name="bytes">With 0, it only does early what the next sample would.</param>
    internal void MakeRoom(long bytes)
    {
        if (bytes == 0)
        {
            ResizeIfAllocated();
            return;
        }

        using var sampling = _sampling.EnterScope();
        Resize(TimeSpan.Zero, wanted: bytes);
        var held = budget.Held;
        var lacking = budget.Excess + bytes;
        var freed = lacking > 0 ? budget.Holders.Shed(lacking, 2 * BusyInterval) : 0;
        if (freed > 0)
        {
            // The event loops carry out the resets.
            SpinWait.SpinUntil(() => budget.Held <= held - freed, 2 * BusyInterval);
            Resize(TimeSpan.Zero, wanted: bytes);
        }
    }

    private void Run()
    {
        using var never = new ManualResetEvent(false);

        // Nominal intervals, so that a pause of the whole process does not count as a stall.
        for (var interval = IdleInterval; !never.WaitOne(interval);)
        {
            interval = SampleAndRest(interval, DormantInterval);
        }
    }

    /// <summary>Runs on the thread that allocates, so that it cannot outrun a collection.</summary>
    private void ResizeIfAllocated()
    {
        if (GC.GetTotalAllocatedBytes() - Volatile.Read(ref _allocated) > memoryLimit / 128)
        {
            Resize(TimeSpan.Zero);
        }
    }

    /// <param name="wanted">Bytes that are about to be allocated.</param>
    /// <returns>Whether it collected garbage.</returns>
    private bool Resize(TimeSpan elapsed, long wanted = 0)
    {
        lock (_lock)
        {
            var unbudgeted = Unbudgeted();
            budget.Resize(memoryLimit, unbudgeted - pool.KeptBytes);
            (_sinceRelease, _leastSinceRelease) = (_sinceRelease + elapsed, Math.Min(_leastSinceRelease, unbudgeted));
            var releases = NeedsRelease(unbudgeted) || (wanted > 0 && budget.Held + pool.KeptBytes + wanted > budget.Size);
            if (releases)
            {
                pool.RestartUsageWindow();
                pool.Trim();
                memory.ReleaseUnused();
                (_sinceRelease, _leastSinceRelease) = (TimeSpan.Zero, Unbudgeted());
                budget.Resize(memoryLimit, _leastSinceRelease - pool.KeptBytes);
            }

            Volatile.Write(ref _allocated, GC.GetTotalAllocatedBytes());
            return releases;
        }
    }

    /// <summary>Includes garbage, free blocks, and the other process of a hot restart.</summary>
    private long Unbudgeted()
    {
        var own = memory.PrivateBytes() + memory.SharedBytes() - pool.LentBytes + budget.KernelOverhead;
        return own + budget.HotRestart.Measure(memoryLimit, ownBytes: own + budget.Held);
    }

    /// <summary>A full collection pauses requests, so it needs both a shortage and growth that it could undo.</summary>
    private bool NeedsRelease(long unbudgeted)
    {
        var isNearLimit = unbudgeted + budget.Held > memoryLimit - (memoryLimit / 6) && budget.Held + pool.KeptBytes > memoryLimit / 32;
        var hasGrown = unbudgeted - _leastSinceRelease > memoryLimit / 32;
        var isBlocked = budget.Excess > 0 || (budget.Admission.Count > 0 && !budget.HasRoomFor(0));
        var isDue = _sinceRelease >= IdleInterval || unbudgeted + budget.Held > memoryLimit - (memoryLimit / 8);

        // The runtime lets promoted garbage reach the limit. Collect it while there is room to compact, but not for gen0's size alone.
        var free = memoryLimit - unbudgeted - budget.Held;
        var hasGarbage = free < memoryLimit / 3 && unbudgeted - pool.KeptBytes - _leastSinceRelease > Math.Max(memoryLimit / 8, free);

        // Connections are being closed, and their memory counts until it is released.
        var isShedding = budget.IsCritical && _sinceRelease >= 2 * IdleInterval;
        var isShort = ((isNearLimit || budget.IsFull) && hasGrown && isDue) || (isBlocked && _sinceRelease >= StallTimeout / 2);
        return hasGarbage || isShedding || isShort;
    }
}
