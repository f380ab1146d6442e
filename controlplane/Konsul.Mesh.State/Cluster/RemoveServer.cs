using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Cluster;

/// <summary>Records a server's removal. Idempotent.</summary>
public sealed record RemoveServer : Command
{
    public required string Id { get; init; }

    /// <summary>If true, the server can rejoin when it restarts; otherwise its ID is banned permanently.</summary>
    public bool MayReturn { get; init; }

    public override WritePriority Priority() => WritePriority.Deletion;
}
