using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.Server.Features.Snapshots;

/// <summary>Holds a snapshot that is being checked, and takes only one that every voter can hold beside its state.</summary>
internal sealed class RestoreMemory(ReplicatedState state) : StateMemory
{
    private readonly (long Bytes, string Server) _quota = state.Quota!.Smallest();

    /// <summary>
    /// A state that is beyond the quota, perhaps because that was lowered, can still be saved and restored. The extra MiB is for sessions
    /// and other records that have expired since it was saved.
    /// </summary>
    private readonly long _sizeOfOwnSnapshot = state.View.Usage.Total + SizeText.MiB;

    public override bool Fits(long stateSize) => stateSize <= Math.Max(QuotaRules.Ceiling(_quota.Bytes), _sizeOfOwnSnapshot);

    public override PagedValue? PageOut(ReadOnlySpan<byte> value, long stateSize) => state.Store.Memory.PageOut(value, stateSize);

    public ApiException Refusal(long snapshotSize) => ApiException.QuotaExceeded(
        $"The snapshot was rejected and nothing was restored: its state takes {SizeText.Of(snapshotSize)}, and the quota of "
        + $"{_quota.Server} is {SizeText.Of(_quota.Bytes)}. To restore it, {MemoryLimit.For(snapshotSize).Advice}");
}
