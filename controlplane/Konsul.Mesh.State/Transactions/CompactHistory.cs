using Konsul.Mesh.Model.Versioning;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Transactions;

/// <summary>Drops an eighth of one part of the history, to make room for other records.</summary>
public sealed record CompactHistory : Command
{
    public required HistoryPart Part { get; init; }

    public override string RequiredFeature() => ServerFeatures.HistoryCompaction;

    public override WritePriority Priority() => WritePriority.Deletion;
}
