namespace Konsul.Mesh.Log;

/// <summary>A state machine that can decode a snapshot while it is still arriving, and while commands are being applied.</summary>
public interface ISnapshotDecoder
{
    /// <summary>Leaves the state as it is. Called on any thread; reading the stream may block.</summary>
    /// <returns>Has the effect of <see cref="IReplicatedStateMachine.Restore"/>. Called on the log's loop, once or never.</returns>
    Action Decode(Stream snapshot);
}
