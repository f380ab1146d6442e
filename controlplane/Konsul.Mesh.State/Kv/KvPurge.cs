using Konsul.Mesh.Model.Versioning;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Kv;

/// <summary>Forgets the overwritten and deleted values of a key. Its current value stays.</summary>
public sealed record KvPurge : Command
{
    public required string Key { get; init; }

    /// <summary><see cref="Key"/> is a prefix; "" is everything.</summary>
    public bool Recurse { get; init; }

    public override string RequiredFeature() => ServerFeatures.KvPurge;

    public override WritePriority Priority() => WritePriority.Deletion;
}
