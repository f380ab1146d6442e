namespace Konsul.Mesh.Bench.Library;

/// <summary>A closed loop of calls.</summary>
/// <param name="Pauses">Whether each caller sleeps for about a millisecond after a call.</param>
internal sealed record AppLoad(string Name, int Callers, bool Pauses = false)
{
    /// <summary>Each call wakes the threads that serve it, as in a service that is mostly idle.</summary>
    public static AppLoad Light { get; } = new("light", Callers: 1, Pauses: true);

    /// <summary>The thread pool spins between calls, so CPU is in proportion to latency.</summary>
    public static AppLoad Serial { get; } = new("serial", Callers: 1);

    public static AppLoad Busy { get; } = new("busy", Callers: 32);
}
