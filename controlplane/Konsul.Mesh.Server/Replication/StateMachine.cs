using Konsul.Mesh.Log;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Usage;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Server.Replication;

/// <summary>Applies committed log entries to the state store. A state that does not fit into the memory stops the log.</summary>
internal sealed class StateMachine(StateStore store, MemoryLimit limit, LogMetrics metrics, TimeProvider time)
    : IReplicatedStateMachine, ISnapshotDecoder
{
    public object? Apply(ulong index, ReadOnlyMemory<byte> command)
    {
        var started = time.GetTimestamp();
        try
        {
            var result = store.Apply(index, command);
            metrics.ApplyDuration(CommandCodec.NameOf(command.Span)).Observe(time.GetElapsedTime(started).TotalSeconds);
            return result;
        }
        catch (StateTooLargeException e)
        {
            throw DoesNotFit(e);
        }
    }

    public UInt128? Digest() => StateDigest.Of(store.View);

    /// <summary>Servers compare digests only if these strings are equal. The suffix means nothing, but 0.5.0 sends it too.</summary>
    public string DigestForm { get; } = $"{StateDigest.Version} 0.1.0";

    /// <summary>A snapshot during a restore would hold the old state and the pieces of the new one.</summary>
    public bool DefersSnapshot => store.View.Cluster.Staged is not null;

    public ICapturedSnapshot Capture() => new Captured(store.View);

    public void Restore(Stream snapshot) => Decode(snapshot)();

    public Action Decode(Stream snapshot)
    {
        try
        {
            var view = StateStore.ReadSnapshot(snapshot, store.Memory);
            return () => store.Restore(view);
        }
        catch (StateTooLargeException e)
        {
            throw DoesNotFit(e);
        }
    }

    private LogStoppedException DoesNotFit(StateTooLargeException e) => new(
        $"The state of {SizeText.Of(e.Size)} does not fit into this server's memory limit of {limit}. "
        + $"Start it with a limit of {MemoryLimit.For(e.Size)}; its data is intact.");

    private sealed class Captured(StateView view) : ICapturedSnapshot
    {
        public void WriteTo(Stream destination) => StateStore.WriteSnapshot(view, destination);

        public void Dispose()
        {
        }
    }
}
