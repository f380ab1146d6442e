using Konsul.Mesh.Log;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Raft.Host.Tests.Consensus;

/// <summary>A <see cref="RecordingMachine"/> that reads snapshots while they arrive.</summary>
/// <param name="fails">Whether that fails, as when memory runs out.</param>
internal sealed class DecodingMachine(RecordingMachine machine, bool fails) : IReplicatedStateMachine, ISnapshotDecoder
{
    /// <summary>How often the state was replaced by a decoded one.</summary>
    public int Preloads { get; private set; }

    public object? Apply(ulong index, ReadOnlyMemory<byte> command) => machine.Apply(index, command);

    public ICapturedSnapshot Capture() => machine.Capture();

    public void Restore(Stream snapshot) => machine.Restore(snapshot);

    public Action Decode(Stream snapshot)
    {
        var copy = fails ? throw new InvalidDataException("The test's decoder fails.") : new MemoryStream();
        snapshot.CopyTo(copy);
        return () =>
        {
            Preloads++;
            machine.Restore(new MemoryStream(copy.ToArray()));
        };
    }
}
