using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.State.Queries;

/// <summary>Lists the manual addresses for blocking queries. The table has no index, so this notes when it first saw a version.</summary>
public sealed class ManualAddressList
{
    private volatile Tuple<object, ulong>? _seen;

    /// <returns>The rows by service, and an index that is no lower than that of their last change.</returns>
    public (ulong Index, IEnumerable<AssignManualAddresses> Rows) Read(StateView view)
    {
        ArgumentNullException.ThrowIfNull(view);
        var (table, seen) = (view.Catalog.Tables.Manual, _seen);
        if (seen is null || !ReferenceEquals(seen.Item1, table) || seen.Item2 > view.Index)
        {
            _seen = seen = new(table, Math.Max(view.Index, 1));
        }

        return (seen.Item2, table.Select(e => e.Value));
    }
}
