using Konsul.Mesh.Log;
using Konsul.Mesh.State;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Server.Replication;

/// <summary>Applies committed log entries to the state store.</summary>
internal sealed class StateMachine(StateStore store, LogMetrics metrics, TimeProvider time) : IReplicatedStateMachine, ISnapshotDecoder
{
    public object? Apply(ulong index, ReadOnlyMemory<byte> command)
    {
        var started = time.GetTimestamp();
        var result = store.Apply(index, command);
        metrics.ApplyDuration(CommandCodec.NameOf(command.Span)).Observe(time.GetElapsedTime(started).TotalSeconds);
        return result;
    }

    public UInt128? Digest() => StateDigest.Of(store.View);

    /// <summary>Servers compare digests only if these strings are equal. The suffix means nothing, but 0.5.0 sends it too.</summary>
    public string DigestForm { get; } = $"{StateDigest.Version} 0.1.0";

    public ICapturedSnapshot Capture() => new Captured(store.View);

    public void Restore(Stream snapshot) => store.Restore(snapshot);

    public Action Decode(Stream snapshot)
    {
        var view = StateStore.ReadSnapshot(snapshot);
        return () => store.Restore(view);
    }

    private sealed class Captured(StateView view) : ICapturedSnapshot
    {
        public void WriteTo(Stream destination) => StateStore.WriteSnapshot(view, destination);

        public void Dispose()
        {
        }
    }
}
