using System.Runtime.InteropServices;
using Konsul.Mesh.Bench.Control;

namespace Konsul.Mesh.Bench.Load;

/// <summary>
/// An open-loop latency load like wrk2: one thread, pre-opened connections, and each request timed from its scheduled start, including any
/// wait for a connection. Unlike <see cref="OpenLoop"/> it tolerates no failure, and is cheap enough to drive a pair at half of saturation.
/// </summary>
internal static partial class PacedLoad
{
    private const int DefaultConnections = 64;
    private const short Readable = 1;
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(10);

    /// <exception cref="BenchException">An answer is no 200, or does not come.</exception>
    public static Task<Latencies> RunAsync(Uri address, int perSecond, Task until, TimeProvider time) =>
        RunAsync(address, RawConnection.Question(address.AbsolutePath), DefaultConnections, perSecond, until, time);

    /// <inheritdoc cref="RunAsync(Uri, int, Task, TimeProvider)"/>
    public static Task<Latencies> RunAsync(Uri address, byte[] request, int connections, int perSecond, Task until, TimeProvider time) =>
        Task.Factory.StartNew(
            () => Run(address, request, connections, perSecond, until, time),
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default);

    private static Latencies Run(Uri address, byte[] request, int connections, int perSecond, Task until, TimeProvider time)
    {
        var all = Enumerable.Range(0, connections).Select(_ => RawConnection.Open(address)).ToList();
        try
        {
            all.ForEach(c => c.Send(request));
            all.ForEach(c => c.Read());
            return Pace(new Stack<RawConnection>(all), request, perSecond, until, time);
        }
        finally
        {
            all.ForEach(c => c.Dispose());
        }
    }

    private static Latencies Pace(Stack<RawConnection> free, byte[] request, int perSecond, Task until, TimeProvider time)
    {
        List<(RawConnection Connection, TimeSpan Due)> busy = [];
        var (answered, watched, started, sent) = (new Latencies(), new Watched[free.Count], time.GetTimestamp(), 0L);
        while (!until.IsCompleted || busy.Count > 0)
        {
            var due = TimeSpan.FromSeconds((double)sent / perSecond);
            var wait = until.IsCompleted || free.Count == 0 ? WaitTimeout : due - time.GetElapsedTime(started);
            if (wait <= TimeSpan.Zero)
            {
                busy.Add((free.Pop(), due));
                busy[^1].Connection.Send(request);
                sent++;
                continue;
            }

            for (var i = 0; i < busy.Count; i++)
            {
                watched[i] = new Watched(busy[i].Connection.Descriptor, Readable, 0);
            }

            var (seconds, ticks) = Math.DivRem(wait.Ticks, TimeSpan.TicksPerSecond);
            if (Poll(watched, busy.Count, [seconds, ticks * TimeSpan.NanosecondsPerTick], 0) == 0 && wait == WaitTimeout && busy.Count > 0)
            {
                throw new BenchException($"no responses at {perSecond} requests/s");
            }

            for (var i = busy.Count - 1; i >= 0; i--)
            {
                if (watched[i].Found != 0)
                {
                    busy[i].Connection.Read();
                    answered.Add(time.GetElapsedTime(started) - busy[i].Due);
                    free.Push(busy[i].Connection);
                    busy.RemoveAt(i);
                }
            }
        }

        return answered;
    }

    // Socket.Select waits whole milliseconds.
    [LibraryImport("libc", EntryPoint = "ppoll")]
    private static partial int Poll(Span<Watched> watched, nint count, ReadOnlySpan<long> timeout, nint signals);

    /// <summary>struct pollfd.</summary>
    private readonly record struct Watched(int Descriptor, short Wanted, short Found);
}
