namespace Konsul.Mesh.Api.InFlight;

/// <summary>Bytes of a <see cref="MemoryBudget"/>, which disposal returns.</summary>
public sealed class MemoryLease : IDisposable
{
    private readonly MemoryBudget _budget;

    internal MemoryLease(MemoryBudget budget, Exchange holder, long bytes) => (_budget, Holder, Bytes) = (budget, holder, bytes);

    internal Exchange Holder { get; }

    internal long Bytes { get; set; }

    /// <summary>Replaces an estimate by the real size. It never waits, because that memory is already in use.</summary>
    public void Resize(long bytes) => _budget.Resize(this, bytes);

    public void Dispose() => _budget.Return(this);
}
