using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Konsul.Mesh.Net;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Transport.Loops;

/// <summary>
/// The event loops of a process. Sharing a loop batches more system calls and wakes fewer threads, so connections that can migrate are
/// packed onto as few loops as the load needs. The others are spread over all loops. A loop starts when it is first given
/// work, so an idle process has one, however many cores it sees.
/// </summary>
[SuppressMessage("Interoperability", "CA1416", Justification = "Its constructor requires Linux.")]
public sealed class EventLoops : IAsyncDisposable
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);
    private readonly LazyLoops _loops;
    private readonly ITimer _checkTimer;
    private readonly TimeProvider _time;
    private readonly bool _arePinned;
    private TimeSpan _used;
    private long _checkedAt;
    private volatile int _inUse = 1;
    private uint _next;

    [SupportedOSPlatform("linux")]
    public EventLoops(EventLoopOptions options, ILogger log)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Count, 1);
        _loops = new LazyLoops(options.Count, index => new EventLoop(this, index, options, log), log);
        if (options.ArePinned)
        {
            // Their cores are reserved anyway, and a loop that started during a check could lose its pin to it.
            _loops.StartAll();
        }

        (_time, _checkedAt, _arePinned) = (options.Time, options.Time.GetTimestamp(), options.ArePinned);
        _checkTimer = options.Time.OnSharedTick()
            .CreateTimer(static l => ((EventLoops)l!).CheckLoops(), this, CheckInterval, CheckInterval);
    }

    /// <summary>Whether the platform supports event loops.</summary>
    [SupportedOSPlatformGuard("linux")]
    public static bool AreSupported => Platform.IsLinux && RuntimeInformation.ProcessArchitecture is Architecture.X64 or Architecture.Arm64;

    /// <summary>Reading a loop starts it.</summary>
    public IReadOnlyList<EventLoop> All => _loops;

    /// <summary>The loops that have a thread.</summary>
    internal IEnumerable<EventLoop> Started => _loops.Started;

    /// <summary>The number of loops that a load needs.</summary>
    /// <param name="inUse">The number of loops in use.</param>
    /// <param name="busy">Their CPU usage, in cores.</param>
    public static int Needed(int inUse, double busy) =>
        busy > inUse * 0.8 ? inUse * 2
        : busy < inUse * 0.3 ? Math.Max(1, inUse / 2)
        : inUse;

    /// <summary>The loop that should serve a connection at present, if it can move.</summary>
    /// <param name="connection">The connection's unique number.</param>
    public EventLoop For(int connection) => _loops[(int)((uint)connection % (uint)_inUse)];

    /// <summary>Picks the calling loop for a new connection, to keep related connections together; otherwise round robin.</summary>
    public EventLoop Next() => EventLoop.Current is { } current && current.All == this ? current : NextRoundRobin();

    /// <summary>Picks a loop by round robin.</summary>
    public EventLoop NextRoundRobin() => _loops[(int)(Interlocked.Increment(ref _next) % (uint)_loops.Count)];

    /// <summary>Stops the loops and closes their connections.</summary>
    public async ValueTask DisposeAsync()
    {
        await _checkTimer.DisposeAsync();
        _loops.StopStarting();
        await Task.WhenAll(_loops.Started.Select(l => l.DisposeAsync().AsTask()));
    }

    private void CheckLoops()
    {
        if (_arePinned)
        {
            CoreAffinity.FreeOtherThreads();
        }

        _loops.RetryStarting();
        var used = TimeSpan.Zero;
        foreach (var loop in _loops.Started)
        {
            loop.Watch.CheckBlocked();
            used += loop.CpuTime;
            loop.RequestCpuTime();
        }

        var now = _time.GetTimestamp();
        _inUse = Math.Min(_loops.Count, Needed(_inUse, (used - _used) / _time.GetElapsedTime(_checkedAt, now)));
        (_used, _checkedAt) = (used, now);
    }
}
