namespace Konsul.Mesh.Log;

/// <summary>The state machine that the log drives. Called only from the log's loop, one call at a time.</summary>
public interface IReplicatedStateMachine
{
    /// <summary>Applies the entry at <paramref name="index"/>. The memory is valid during the call only. An exception stops the log.</summary>
    object? Apply(ulong index, ReadOnlyMemory<byte> command);

    /// <summary>A cheap digest of the current state. Null, the default, disables state comparison.</summary>
    UInt128? Digest() => null;

    /// <summary>Identifies the format of <see cref="Digest"/>; different formats are not comparable. At most 256 characters.</summary>
    string DigestForm => "";

    /// <summary>True for a short time in which the state is much larger than it will be. A scheduled snapshot then waits.</summary>
    bool DefersSnapshot => false;

    /// <summary>Pins the state as it is now; cheap. It is written later, on another thread, while commands go on.</summary>
    ICapturedSnapshot Capture();

    /// <summary>Replaces the state. An exception means that the snapshot is unusable and that the state is as before.</summary>
    void Restore(Stream snapshot);
}
