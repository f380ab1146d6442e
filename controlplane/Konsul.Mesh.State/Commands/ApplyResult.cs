using System.Collections.Immutable;

namespace Konsul.Mesh.State.Commands;

/// <summary>The result of a command. A failed command changes nothing.</summary>
public sealed record ApplyResult
{
    /// <summary>The log index of the command.</summary>
    public ulong Index { get; init; }

    public ApplyFailure Failure { get; init; }

    public bool Success => Failure == ApplyFailure.None;

    /// <summary>A sentence for the user; empty on success.</summary>
    public string Reason { get; init; } = "";

    /// <summary>Whether a config entry is invalid because its chain would lead to services of different protocols.</summary>
    public bool IsProtocolMismatch { get; init; }

    /// <summary>
    /// False if a <see cref="Kv.KvSet"/> or <see cref="Kv.KvDelete"/> lost its CAS or lock. Not a failure, but nothing was
    /// written.
    /// </summary>
    public bool CasHeld { get; init; } = true;

    /// <summary>Whether the state differs from before; an identical write changes nothing.</summary>
    public bool Changed { get; init; }

    /// <summary>The ports of sidecars registered with port 0, in the order of the command.</summary>
    public ImmutableArray<AssignedPort> Ports { get; init; } = [];

    /// <summary>The id of the intention written.</summary>
    public string IntentionId { get; init; } = "";

    /// <summary>The services that lost an address to another one.</summary>
    public ImmutableArray<string> UnassignedFrom { get; init; } = [];

    /// <summary>A transaction's results, in operation order.</summary>
    public ImmutableArray<TxnResult> Results { get; init; } = [];

    /// <summary>A failed transaction's errors, one per failed operation.</summary>
    public ImmutableArray<TxnError> Errors { get; init; } = [];

    /// <summary>The zero-based position of a batch's failed command; otherwise -1.</summary>
    public int FailedCommand { get; init; } = -1;

    internal static ApplyResult Fail(ApplyFailure failure, string reason) => new() { Failure = failure, Reason = reason };
}
