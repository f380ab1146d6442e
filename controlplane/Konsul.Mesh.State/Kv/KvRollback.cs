using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Kv;

/// <summary>
/// Restores an earlier value and its flags as a new version, even for a deleted key. Fails if that version was not retained.
/// </summary>
public sealed record KvRollback : Command
{
    public required string Key { get; init; }

    public ulong Version { get; init; }
}
