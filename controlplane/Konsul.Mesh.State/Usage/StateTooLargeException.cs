namespace Konsul.Mesh.State.Usage;

/// <summary>A state does not fit into a <see cref="StateMemory"/>. Nothing of it was published.</summary>
public sealed class StateTooLargeException(long size) : Exception($"A state of {size} bytes does not fit into the memory.")
{
    /// <summary>The <see cref="StateUsage.Total"/> of the whole state.</summary>
    public long Size { get; } = size;
}
