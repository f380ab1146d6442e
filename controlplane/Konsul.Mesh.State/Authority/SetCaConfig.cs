using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Authority;

public sealed record SetCaConfig : Command
{
    public required CaConfig Config { get; init; }

    /// <summary>The previous leaf TTL, from the proposer's options if the state has none.</summary>
    public required TimeSpan LeafCertTtlBefore { get; init; }

    /// <summary>The expected CA revision, for compare-and-set.</summary>
    public required ulong Cas { get; init; }

    public override WritePriority Priority() => WritePriority.Essential;
}
