using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Wire.Streaming;

/// <summary>The result of a response: a snapshot to apply, a rejection, or neither if nothing visible has changed yet.</summary>
/// <param name="Snapshot">Set: apply it, then answer with <see cref="DiscoverySession.Accept"/> or <see cref="DiscoverySession.Refuse"/>.</param>
/// <param name="Refusal">Set: answer with <see cref="DiscoverySession.Refuse"/> and this text.</param>
public readonly record struct SessionStep(ProxySnapshot? Snapshot, string? Refusal)
{
    /// <summary>Whether the refusal is for lack of memory. Smaller parts of the response may then fit.</summary>
    public bool IsTooLarge { get; init; }
}
