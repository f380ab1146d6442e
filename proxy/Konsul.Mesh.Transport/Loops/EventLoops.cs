using System.Runtime.InteropServices;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Transport.Loops;

/// <summary>
/// The loops of a process. What happens together on one costs less than the same on two: system calls are shared, and fewer threads are woken. So connections that can
/// move are on as few loops as their load needs; those that cannot are spread over all.
/// </summary>
public sealed class EventLoops : IAsyncDisposable
{
    private static readonly TimeSpan LookEvery = TimeSpan.FromSeconds(1);
    private readonly EventLoop[] _loops;
    private readonly ITimer _look;
    private readonly TimeProvider _time;
    private readonly bool _arePinned;
    private TimeSpan _used;
    private long _lookedAt;
    private volatile int _inUse = 1;
    private uint _next;

    public EventLoops(EventLoopOptions options, ILogger log)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Count, 1);
        _loops = [.. Enumerable.Range(0, options.Count).Select(i => new EventLoop(this, i, options, log))];
        (_time, _lookedAt, _arePinned) = (options.Time, options.Time.GetTimestamp(), options.ArePinned);
        _look = options.Time.CreateTimer(static l => ((EventLoops)l!).Look(), this, LookEvery, LookEvery);
    }

    /// <summary>Whether this machine has what they need.</summary>
    public static bool AreSupported => OperatingSystem.IsLinux() && RuntimeInformation.ProcessArchitecture is Architecture.X64 or Architecture.Arm64;

    public IReadOnlyList<EventLoop> All => _loops;

    /// <summary>How many there should be for a load.</summary>
    /// <param name="inUse">Loops now.</param>
    /// <param name="busy">Cores that they keep busy.</param>
    public static int Needed(int inUse, double busy) =>
        busy > inUse * 0.8 ? inUse * 2
        : busy < inUse * 0.3 ? Math.Max(1, inUse / 2)
        : inUse;

    /// <summary>The loop that should serve a connection at present, if it can move.</summary>
    /// <param name="connection">A number of its own.</param>
    public EventLoop For(int connection) => _loops[(uint)connection % (uint)_inUse];

    /// <summary>For a new connection: the loop that asks, so that what belongs together stays together; for others one after the other.</summary>
    public EventLoop Next() => EventLoop.Current is { } current && current.All == this ? current : InTurn();

    /// <summary>One after the other.</summary>
    public EventLoop InTurn() => _loops[Interlocked.Increment(ref _next) % (uint)_loops.Length];

    /// <summary>Ends them; connections that are still open are closed.</summary>
    public async ValueTask DisposeAsync()
    {
        await _look.DisposeAsync().ConfigureAwait(false);
        await Task.WhenAll(_loops.Select(l => l.DisposeAsync().AsTask())).ConfigureAwait(false);
    }

    private void Look()
    {
        if (_arePinned)
        {
            CoreAffinity.FreeOtherThreads();
        }

        var used = TimeSpan.Zero;
        foreach (var loop in _loops)
        {
            loop.Watch.Look();
            used += loop.Used;
            loop.AskForUsed();
        }

        var now = _time.GetTimestamp();
        _inUse = Math.Min(_loops.Length, Needed(_inUse, (used - _used) / _time.GetElapsedTime(_lookedAt, now)));
        (_used, _lookedAt) = (used, now);
    }
}
