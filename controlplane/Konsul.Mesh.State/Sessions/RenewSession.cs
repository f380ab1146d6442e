using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Sessions;

/// <summary>Resets a session's TTL through the log, for servers that cannot call the leader. Changes no index.</summary>
public sealed record RenewSession : Command
{
    /// <summary>The id with its namespace, see <see cref="Model.NamespacedKey"/>.</summary>
    public required string Key { get; init; }

    public override WritePriority Priority() => WritePriority.Essential;
}
