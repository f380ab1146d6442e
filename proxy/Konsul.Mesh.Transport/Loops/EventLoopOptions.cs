namespace Konsul.Mesh.Transport.Loops;

/// <summary>Settings of event loops.</summary>
public sealed record EventLoopOptions
{
    /// <summary>One thread each. Default: as many as there are cores.</summary>
    public int Count { get; init; } = Environment.ProcessorCount;

    /// <summary>Whether each stays on one core: for a process that has its cores to itself. Default no.</summary>
    public bool ArePinned { get; init; }

    /// <summary>What takes longer on a loop is reported, since all other connections of the loop wait meanwhile. Default 5 ms.</summary>
    public TimeSpan SlowCallback { get; init; } = TimeSpan.FromMilliseconds(5);

    /// <summary>The clock of timers and of <see cref="SlowCallback"/>.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;
}
