namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>Unix time that runs on the monotonic clock, and follows a jump of the wall clock only on request. Thread-safe.</summary>
internal sealed class SteadyClock(TimeProvider time)
{
    private const long MinJumpMs = 1000;

    private readonly long _origin = time.GetTimestamp();
    private long _originMs = time.GetUtcNow().ToUnixTimeMilliseconds();

    public long NowMs => Volatile.Read(ref _originMs) + (long)Math.Round(time.GetElapsedTime(_origin).TotalMilliseconds);

    /// <returns>By how many milliseconds it was set forward; 0 if the wall clock has not jumped.</returns>
    public long Synchronize()
    {
        var jump = time.GetUtcNow().ToUnixTimeMilliseconds() - NowMs;
        if (Math.Abs(jump) < MinJumpMs)
            return 0;

        Interlocked.Add(ref _originMs, jump);
        return jump;
    }
}
