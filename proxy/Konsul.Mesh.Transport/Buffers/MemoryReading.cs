namespace Konsul.Mesh.Transport.Buffers;

/// <summary>One reading of a proxy's memory, and the lines that follow from it. Sizes are in bytes.</summary>
/// <param name="Used">What the kernel cannot reclaim of the process, including its sockets if the cgroup counts those.</param>
/// <param name="Room">The memory limit, less what other processes in the cgroup use.</param>
public sealed record MemoryReading(long Used, long Room)
{
    /// <summary>More than a flood can take between a few readings.</summary>
    private const long Plenty = 512 * 1024 * 1024;

    public static MemoryReading Unlimited { get; } = new(Used: 0, Room: long.MaxValue / 4);

    public long RefusalLine => Room * 2 / 3;

    public long ResetLine => Room * 3 / 4;

    public bool IsPlentiful { get; } = Room - Used >= Plenty;

    public Pressure Pressure => Used >= ResetLine ? Pressure.Reset : Used >= RefusalLine ? Pressure.Refuse : Pressure.None;
}
