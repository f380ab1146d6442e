using System.ComponentModel;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Konsul.Mesh.Transport.Loops;

/// <summary>A timer of the kernel (timerfd_create(2)) that wakes its loop directly: it is on time however busy the thread pool is.</summary>
[SupportedOSPlatform("linux")]
internal sealed unsafe partial class LoopAlarm : ITimer, IReadinessHandler
{
    private const int MonotonicClock = 1;

    /// <summary>TFD_NONBLOCK | TFD_CLOEXEC.</summary>
    private const int Flags = 0x800 | 0x80000;
    private readonly SafeFileHandle _timer;
    private readonly IThreadPoolWorkItem _work;

    /// <param name="loop">Closes the timer when it stops.</param>
    /// <param name="work">Runs on the loop each time the timer fires.</param>
    public LoopAlarm(EventLoop loop, IThreadPoolWorkItem work)
    {
        var descriptor = Create(MonotonicClock, Flags);
        _timer = descriptor >= 0 ? new SafeFileHandle(descriptor, ownsHandle: true) : throw new Win32Exception(Marshal.GetLastPInvokeError());
        _work = work;
        loop.Register(_timer, this, Readiness.Input);
    }

    /// <param name="dueTime">From now; not negative.</param>
    /// <param name="period">Ignored: the timer is one-shot.</param>
    /// <returns>False when the loop has ended.</returns>
    public bool Change(TimeSpan dueTime, TimeSpan period)
    {
        // struct itimerspec; a time of 0 would switch it off.
        var (seconds, ticks) = Math.DivRem(Math.Max(1, dueTime.Ticks), TimeSpan.TicksPerSecond);
        var times = stackalloc long[] { 0, 0, seconds, ticks * TimeSpan.NanosecondsPerTick };
        try
        {
            return Set(_timer, 0, times, null) == 0;
        }
        catch (ObjectDisposedException)
        {
            return false;
        }
    }

    /// <summary>The expiration count is never read: rearming the timer clears it.</summary>
    public void OnReady(Readiness readiness) => _work.Execute();

    public void Abort() => Dispose();

    public void Dispose() => _timer.Dispose();

    public ValueTask DisposeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
    }

    [LibraryImport("libc", EntryPoint = "timerfd_create", SetLastError = true)]
    private static partial int Create(int clock, int flags);

    [LibraryImport("libc", EntryPoint = "timerfd_settime")]
    private static partial int Set(SafeHandle timer, int flags, long* times, long* before);
}
