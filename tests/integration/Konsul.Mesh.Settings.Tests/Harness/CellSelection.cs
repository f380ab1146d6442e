using Konsul.Mesh.Settings.Tests.Vocabulary;

namespace Konsul.Mesh.Settings.Tests.Harness;

/// <summary>Chooses the cells in which a row runs.</summary>
internal static class CellSelection
{
    private static readonly Cell[] AllCells =
    [
        .. from protocol in new[] { Cell.Http1, Cell.Grpc, Cell.Tcp }
           from caller in new[] { Cell.Sidecar, Cell.Ingress }
           from destination in new[] { Cell.Local, Cell.Remote, Cell.External, Cell.RemoteExternal }
           select protocol | caller | destination,
    ];

    /// <summary>The library takes the place of the caller's sidecar, the destination's or both. It serves only HTTP and gRPC.</summary>
    private static readonly Cell[] LibraryCells =
    [
        .. from cell in AllCells
           from library in new[] { Cell.LibraryCaller, Cell.LibraryApp, Cell.AnyLibrary }
           where !library.HasFlag(Cell.LibraryCaller) || cell.HasFlag(Cell.Sidecar)
           where !library.HasFlag(Cell.LibraryApp) || (cell & (Cell.Tcp | Cell.AnyExternal)) == 0
           select cell | library,
    ];

    public static bool MustWarn(Row row, Cell cell) => (cell & row.WarningCells) != 0;

    /// <summary>Every cell that the row applies to.</summary>
    public static Cell[] All(Row row) => Array.FindAll(AllCells, cell => (cell & row.ExcludedCells) == 0);

    /// <summary>A few cells that have every protocol, caller and destination, both where the row takes effect and where it warns.</summary>
    public static IEnumerable<Cell> Sample(Row row, Random random)
    {
        var cells = All(row);
        random.Shuffle(cells);
        return cells.GroupBy(cell => MustWarn(row, cell)).SelectMany(Cover);
    }

    /// <summary>Every cell with the library in which the row has an effect on traffic. Warnings are the servers' job.</summary>
    public static Cell[] AllWithLibrary(Row row) =>
        row.Steps.IsEmpty ? [] : Array.FindAll(LibraryCells, cell => (cell & row.ExcludedCells) == 0 && !MustWarn(row, cell));

    /// <summary>One cell each with the library as the caller, the destination and both, and one with its upstream port.</summary>
    public static IEnumerable<Cell> SampleWithLibrary(Row row, Random random)
    {
        var cells = AllWithLibrary(row);
        random.Shuffle(cells);
        return cells.DistinctBy(cell => cell & (Cell.AnyLibrary | Cell.Tcp));
    }

    /// <summary>Greedy set cover: takes the cell with the most traits that are still missing, until none is.</summary>
    private static IEnumerable<Cell> Cover(IEnumerable<Cell> candidates)
    {
        var missing = candidates.Aggregate((a, b) => a | b);
        while (missing != Cell.None)
        {
            var best = candidates.MaxBy(cell => int.PopCount((int)(cell & missing)));
            missing &= ~best;
            yield return best;
        }
    }
}
