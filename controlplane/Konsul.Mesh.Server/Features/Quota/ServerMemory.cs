using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.Server.Features.Quota;

/// <summary>Keeps a small state wholly on the heap, and the large values of a large state in the <see cref="ValueLog"/>.</summary>
internal sealed class ServerMemory(MemoryLimit limit, ValueLog values) : StateMemory
{
    /// <summary>A value stays on the heap only while the state is smaller, so the values there never add up to more.</summary>
    private readonly long _residentBytes = limit.Bytes / 16;

    public ValueLog Values => values;

    /// <summary>Sizes are estimates, so a state beyond what the quota allows is judged by the heap that it really takes.</summary>
    public override bool Fits(long stateSize) =>
        stateSize <= QuotaRules.Ceiling(limit.Quota)
        || GC.GetTotalMemory(forceFullCollection: false) < limit.HeapBytes * 0.85
        || GC.GetTotalMemory(forceFullCollection: true) < limit.HeapBytes * 0.8;

    public override PagedValue? PageOut(ReadOnlySpan<byte> value, long stateSize) =>
        value.Length >= RowSize.MinPagedBytes && stateSize > _residentBytes ? values.TryAppend(value) : null;
}
