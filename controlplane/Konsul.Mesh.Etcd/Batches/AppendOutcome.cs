using Konsul.Mesh.Etcd.Protocol;
using Konsul.Mesh.Log;

namespace Konsul.Mesh.Etcd.Batches;

/// <summary>The result of appending a batch. Always definite: the append is retried until the outcome is known.</summary>
internal closed record AppendOutcome
{
    /// <summary>The batch is in the log.</summary>
    public sealed record Appended : AppendOutcome;

    /// <summary>The index is taken or the log has moved past it, so the batch can no longer be appended there.</summary>
    /// <param name="Found">The first few batches from that index. May include this batch, if a response was lost.</param>
    public sealed record Taken(IReadOnlyList<KeyValue> Found) : AppendOutcome;

    /// <summary>etcd did not take it, and no attempt before can still be under way.</summary>
    public sealed record Refused(ProposalRefusal Refusal, string Reason) : AppendOutcome;
}
