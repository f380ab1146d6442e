namespace Konsul.Mesh.State.Usage;

/// <summary>The memory in which a store keeps its state. What it decides never changes the state's content.</summary>
public abstract class StateMemory
{
    /// <summary>Keeps everything on the heap, without a limit.</summary>
    public static StateMemory Heap { get; } = new HeapOnly();

    /// <summary>Whether a state that has reached this <see cref="StateUsage.Total"/> may go on growing.</summary>
    public abstract bool Fits(long stateSize);

    /// <summary>Copies a value to a place outside the heap.</summary>
    /// <returns>Null if the value is to stay on the heap.</returns>
    public abstract PagedValue? PageOut(ReadOnlySpan<byte> value, long stateSize);

    private sealed class HeapOnly : StateMemory
    {
        public override bool Fits(long stateSize) => true;

        public override PagedValue? PageOut(ReadOnlySpan<byte> value, long stateSize) => null;
    }
}
