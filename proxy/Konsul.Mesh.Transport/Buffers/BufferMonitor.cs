namespace Konsul.Mesh.Transport.Buffers;

/// <summary>Reads the memory of the process into a <see cref="BufferBudget"/>, and frees some when it has reached a line.</summary>
/// <param name="cgroup">Null to go by the private memory of the process alone.</param>
public sealed class BufferMonitor(long memoryLimit, BufferBudget budget, Collector collector, CgroupUsageFile? cgroup = null)
{
    /// <summary>While there is traffic. At 10 Gbit/s it is 30 MiB.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(25);

    /// <summary>A transfer that has moved within the last two readings is not reset.</summary>
    private static readonly TimeSpan MinStall = 2 * Interval;

    /// <summary>The kernel goes on filling stalled sockets after the proxy has fallen silent, so readings fade out.</summary>
    private static readonly TimeSpan LongestInterval = 8 * Interval;

    /// <summary>Without any activity, only memory outside the pool and the managed heap can grow.</summary>
    private static readonly TimeSpan DormantInterval = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private long _allocated;

    /// <summary>Limits the budget for the life of the process, if its cgroup has a memory limit. Only a program may call this.</summary>
    public static void StartForProcess(BufferBudget budget, Collector collector)
    {
        if (CgroupMemory.Find("/") is { } cgroup)
        {
            ProcessMemory.LiftHeapLimit(cgroup.Limit);
            var monitor = new BufferMonitor(cgroup.Limit, budget, collector, CgroupUsageFile.TryOpen(cgroup));
            monitor.Sample(TimeSpan.Zero);
            budget.MakeRoom = monitor.MakeRoom;

            // The thread pool is busiest when readings matter most.
            new Thread(monitor.Run) { IsBackground = true, Name = "Buffer monitor" }.Start();
        }
    }

    public void Sample(TimeSpan elapsed)
    {
        lock (_lock)
        {
            budget.Holders.Age(elapsed);
            ReadAndRelieve(wanted: 0);
        }
    }

    /// <summary>Samples, and blocks for up to <paramref name="longest"/> once nothing has happened for several calls.</summary>
    /// <returns>The time until the next call.</returns>
    internal TimeSpan SampleAndRest(TimeSpan elapsed, TimeSpan longest)
    {
        var wasActive = budget.Activity.Reset();
        Sample(elapsed);
        if (wasActive)
        {
            return Interval;
        }

        if (elapsed < LongestInterval)
        {
            return 2 * elapsed;
        }

        if (budget.Pressure == Pressure.Reset)
        {
            return Interval;
        }

        return budget.Activity.Wait(longest) ? Interval : LongestInterval;
    }

    /// <param name="bytes">That are about to be allocated. With 0, it only reads early if the process has allocated much.</param>
    internal void MakeRoom(long bytes)
    {
        if (bytes == 0 && GC.GetTotalAllocatedBytes() - Volatile.Read(ref _allocated) < memoryLimit / 128)
        {
            return;
        }

        lock (_lock)
        {
            var lent = budget.Pool.LentBytes;
            var freed = ReadAndRelieve(bytes);
            if (freed > 0)
            {
                // The event loops carry out the resets.
                SpinWait.SpinUntil(() => budget.Pool.LentBytes <= lent - freed, 4 * Interval);
                FreeUnused(Read(), bytes);
            }
        }
    }

    private void Run()
    {
        using var never = new ManualResetEvent(false);

        // Nominal intervals, so that a pause of the whole process does not count as a stall.
        for (var interval = Interval; !never.WaitOne(interval);)
        {
            interval = SampleAndRest(interval, DormantInterval);
        }
    }

    /// <summary>Unused memory goes first, so that garbage never costs a call.</summary>
    /// <returns>The bytes held by the transfers that it has reset.</returns>
    private long ReadAndRelieve(long wanted)
    {
        var reading = Read();
        if (reading.Used + wanted >= reading.RefusalLine)
        {
            FreeUnused(reading, wanted);
            reading = Read();
        }

        budget.Update(memoryLimit, reading);
        Volatile.Write(ref _allocated, GC.GetTotalAllocatedBytes());
        var excess = reading.Used + wanted - reading.ResetLine;
        return excess > 0 ? budget.Holders.Shed(excess, MinStall) : 0;
    }

    /// <summary>
    /// A collection pauses all requests, so it needs growth that may be garbage. What closed connections leave behind does not show as
    /// growth, so one runs now and then regardless.
    /// </summary>
    private void FreeUnused(MemoryReading reading, long wanted)
    {
        budget.Pool.RestartUsageWindow();
        budget.Pool.Trim();

        var isUrgent = reading.Used + wanted >= reading.ResetLine;
        var afterGrowth = isUrgent ? TimeSpan.Zero : TimeSpan.FromSeconds(1);
        var regardless = TimeSpan.FromSeconds(isUrgent ? 1 : 5);
        _ = collector.TryCollect(minGrowth: memoryLimit / 32, afterGrowth) || collector.TryCollect(minGrowth: 0, regardless);
    }

    /// <summary>Other processes, such as the app or the successor in a hot restart, take from the room and not from the gauge.</summary>
    private MemoryReading Read()
    {
        var own = collector.ResidentBytes();
        var (processes, kernel) = cgroup?.Read(budget.OpenSockets) ?? default;
        var others = Math.Max(0, processes - own);
        return new MemoryReading(Used: own + kernel, Room: memoryLimit - others);
    }
}
