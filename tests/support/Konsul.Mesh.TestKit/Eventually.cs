using System.Diagnostics;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.TestKit;

/// <summary>Polls a condition until a deadline, and reports the last state on timeout.</summary>
public static class Eventually
{
    /// <summary>Long enough for any busy machine. Only a failing test waits this long.</summary>
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(100);

    /// <summary>Repeats <paramref name="probe"/> until it returns null; a text is the state that was found instead. Exceptions count as a
    /// state, but for <see cref="ProgramEndedException"/>: what has ended will not come.</summary>
    /// <returns>How long it took.</returns>
    /// <exception cref="TimeoutException">The deadline passed; the message holds the last state.</exception>
    public static Task<TimeSpan> HoldsAsync(
        string what, Func<Task<string?>> probe, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        PollAsync(what, probe, timeout, null, cancellation);

    /// <param name="interval">Fixed, for a wait that is measured; null to back off.</param>
    internal static async Task<TimeSpan> PollAsync(
        string what, Func<Task<string?>> probe, TimeSpan? timeout, TimeSpan? interval, CancellationToken cancellation)
    {
        var limit = timeout ?? DefaultTimeout;
        var clock = Stopwatch.StartNew();
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            string? state;
            try
            {
                state = await probe();
            }
            catch (Exception e) when (e is not ProgramEndedException && (e is not OperationCanceledException || !cancellation.IsCancellationRequested))
            {
                state = $"{e.GetType().Name}: {e.Message}";
            }

            if (state is null)
            {
                return clock.Elapsed;
            }

            if (clock.Elapsed > limit)
            {
                throw new TimeoutException($"Not within {limit.TotalSeconds:0.#} s: {what}. Last state: {state}");
            }

            // Long waits poll less often, so that they do not take the CPU from what they wait for.
            var pause = TimeSpan.FromTicks(Math.Clamp(clock.Elapsed.Ticks / 20, ShortestPause.Ticks, LongestPause.Ticks));
            await Task.Delay(interval ?? pause, cancellation);
        }
    }

    public static Task<TimeSpan> HoldsAsync(string what, Func<Task<bool>> probe, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        HoldsAsync(what, async () => await probe() ? null : "false", timeout, cancellation);

    /// <summary>Polls <paramref name="condition"/>; the timeout's message includes <paramref name="state"/>.</summary>
    public static Task TrueAsync(Func<bool> condition, Func<object?> state) =>
        HoldsAsync("the condition", () => Task.FromResult(condition() ? null : $"{state()}"));
}
