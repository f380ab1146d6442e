namespace Konsul.Mesh.Transport.Loops;

/// <summary>
/// Decides whether a loop asks the scheduler for short slices. They let a loop that wakes preempt other threads, which cuts the tail
/// latency of light traffic. A loop that wakes thousands of times a second would preempt the very apps that are about to give it more
/// work, and pay a context switch for every request.
/// </summary>
/// <param name="frequency">Timestamps per second.</param>
internal sealed class SlicePolicy(long frequency)
{
    /// <summary>Turns in one window above which short slices are given up. They return at half of that.</summary>
    public const int BusyTurns = 400;

    private readonly long _window = frequency / 10;
    private long _windowEnd;
    private int _turns;

    public bool WantsShortSlices { get; private set; } = true;

    /// <summary>A turn begins.</summary>
    /// <returns>Whether <see cref="WantsShortSlices"/> has changed.</returns>
    public bool CountTurn(long now)
    {
        _turns++;
        if (now < _windowEnd)
        {
            return false;
        }

        var before = WantsShortSlices;
        WantsShortSlices = now - _windowEnd > _window || _turns <= (before ? BusyTurns : BusyTurns / 2);
        (_windowEnd, _turns) = (now + _window, 0);
        return before != WantsShortSlices;
    }
}
