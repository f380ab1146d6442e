using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Sessions;

/// <summary>Succeeds even if the target does not exist.</summary>
public sealed record DestroySession : Command
{
    /// <summary>The id with its namespace, see <see cref="Model.NamespacedKey"/>.</summary>
    public required string Key { get; init; }

    public override WritePriority Priority() => WritePriority.Deletion;
}
