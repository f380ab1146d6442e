namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>Which datacenter is the primary.</summary>
/// <param name="Name">The primary.</param>
/// <param name="Epoch">The number of failovers so far. At 0 the name comes from --primary-datacenter.</param>
/// <param name="Replaced">The primary before it; empty at epoch 0.</param>
internal sealed record PrimaryClaim(string Name, ulong Epoch, string Replaced = "")
{
    /// <summary>Two datacenters that were promoted at once agree on the winner by name.</summary>
    public bool Supersedes(PrimaryClaim other) =>
        Epoch > other.Epoch || (Epoch == other.Epoch && Epoch > 0 && string.CompareOrdinal(Name, other.Name) < 0);
}
