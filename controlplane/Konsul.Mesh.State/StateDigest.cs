using Konsul.Mesh.State.Snapshots;

namespace Konsul.Mesh.State;

/// <summary>
/// A digest that is equal for equal states, whether replayed from the log or restored from a snapshot. It sums all row hashes, so a command
/// only subtracts and adds the rows that it changed. Detects bugs and hardware faults, not deliberate collisions.
/// </summary>
public static class StateDigest
{
    /// <summary>The algorithm's version. Digests are comparable only with the same version and row encoding.</summary>
    public const int Version = 2;

    /// <summary>The digest of a view, on any thread.</summary>
    public static UInt128 Of(StateView view)
    {
        ArgumentNullException.ThrowIfNull(view);
        var digest = new RowEncoder().Numbers((ulong)view.Tables.RowDigest, (ulong)(view.Tables.RowDigest >> 64));
        foreach (var descriptor in StateView.Schema.Descriptors)
        {
            descriptor.DigestValues(view.Tables, digest);
        }

        return RowHash.Of(digest.Written);
    }
}
