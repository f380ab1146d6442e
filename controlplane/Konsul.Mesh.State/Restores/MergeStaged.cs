using Konsul.Mesh.Model.Versioning;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Restores;

/// <summary>Like <see cref="RestoreStaged"/>, but keeps what is running and lowers no fencing token.</summary>
public sealed record MergeStaged : Command
{
    public required string Upload { get; init; }

    /// <summary>How many pieces it has.</summary>
    public required int Pieces { get; init; }

    /// <summary>Over all pieces, lower-case hexadecimal.</summary>
    public required string Sha256 { get; init; }

    public override string RequiredFeature() => ServerFeatures.LiveRestore;
}
