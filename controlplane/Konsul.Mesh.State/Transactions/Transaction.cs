using System.Collections.Immutable;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Transactions;

/// <summary>
/// Applies operations in order, atomically; each sees the earlier ones' effects. All failures are listed in
/// <see cref="ApplyResult.Errors"/>, and results in <see cref="ApplyResult.Results"/>.
/// </summary>
public sealed record Transaction : Command
{
    public const int MaxOperations = 128;

    /// <summary>Limits the entries that one request can make every server collect.</summary>
    public const int MaxResults = 65_536;

    public required ImmutableArray<TxnOperation> Operations { get; init; }

    public override WritePriority Priority() =>
        Operations.IsEmpty ? WritePriority.Ordinary : Operations.Min(operation => operation.Priority());
}
