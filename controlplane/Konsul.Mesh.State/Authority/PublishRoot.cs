using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Authority;

/// <summary>Begins a rotation: a new root is trusted, and does not sign yet. A conflict while another one waits for its activation.</summary>
public sealed record PublishRoot : Command
{
    /// <summary>Not active.</summary>
    public required CaRoot Root { get; init; }

    /// <summary>When it is activated at the latest.</summary>
    public required DateTimeOffset WaitUntil { get; init; }

    /// <summary>A human-readable reason.</summary>
    public string Reason { get; init; } = "";

    /// <summary>The expected CA revision, for compare-and-set.</summary>
    public required ulong Cas { get; init; }

    public override WritePriority Priority() => WritePriority.Essential;
}
