using Konsul.Mesh.Proxy.Core.Configuration;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;

/// <summary>
/// An idle timeout that costs a timestamp per use and no timer of its own. A timer of the connection calls <see cref="TimeLeft"/>.
/// </summary>
internal sealed class IdleTimer(TimeProvider time)
{
    private long _since;
    private long _timeout = Timeout.InfiniteTimeSpan.Ticks;

    /// <summary>How often a connection must check, so that no timeout that starts after one check expires before the next.</summary>
    public static TimeSpan CheckInterval(ProxyEngineOptions options)
    {
        var shortest = options.ClientKeepAlive < options.RequestIdleTimeout ? options.ClientKeepAlive : options.RequestIdleTimeout;
        return options.StreamIdleTimeout > TimeSpan.Zero && options.StreamIdleTimeout < shortest ? options.StreamIdleTimeout : shortest;
    }

    /// <param name="timeout">May be infinite.</param>
    /// <param name="now">A timestamp.</param>
    public void Start(TimeSpan timeout, long now)
    {
        Volatile.Write(ref _since, now);
        Volatile.Write(ref _timeout, timeout.Ticks);
    }

    public void Stop() => Volatile.Write(ref _timeout, Timeout.InfiniteTimeSpan.Ticks);

    /// <summary>Records activity.</summary>
    public void Touch()
    {
        if (_timeout >= 0)
        {
            Volatile.Write(ref _since, time.GetTimestamp());
        }
    }

    /// <returns><see cref="TimeSpan.MaxValue"/> while it is stopped; zero or less when it has expired.</returns>
    public TimeSpan TimeLeft() => Volatile.Read(ref _timeout) is >= 0 and var timeout
        ? TimeSpan.FromTicks(timeout) - time.GetElapsedTime(Volatile.Read(ref _since))
        : TimeSpan.MaxValue;
}
