namespace Konsul.Mesh.Settings.Tests.Harness;

/// <summary>Some fields, and what they do to calls from <c>web</c> to <c>api</c>.</summary>
/// <param name="Entries">See <see cref="EntryText"/>.</param>
/// <param name="Calls">See <see cref="Caller"/>.</param>
/// <param name="Expected">A pattern for the outcomes, which must not match once any marked field is removed.</param>
internal sealed record Row(string Entries, string Calls, string Expected)
{
    private static readonly Cell[] AllCells =
    [
        .. from protocol in new[] { Cell.Http1, Cell.Grpc, Cell.Tcp }
           from caller in new[] { Cell.Sidecar, Cell.Ingress }
           from destination in new[] { Cell.Local, Cell.Remote, Cell.External, Cell.RemoteExternal }
           select protocol | caller | destination,
    ];

    /// <summary>Where the fields, or these calls, do not apply.</summary>
    public Cell Except { get; init; }

    /// <summary>Where the fields must get a warning, or be rejected.</summary>
    public Cell Inert { get; init; }

    /// <summary>
    /// The instances of api, a letter each. Only a is in the caller's zone, b has a warning, x is critical and y is in dc2.
    /// The service alt has z, and w with a weight of 3.
    /// </summary>
    public string Instances { get; init; } = "a";

    /// <summary>What the apps speak, if not the cell's protocol: a key of <see cref="Apps.Port"/>.</summary>
    public string? App { get; init; }

    /// <summary>The effect comes in the background, so the calls are repeated.</summary>
    public bool Polls { get; init; }

    /// <summary>Replaces the calls, for an effect that traffic cannot show in process.</summary>
    public (Func<TestMesh, object?> Read, string Reason)? Configuration { get; init; }

    public static Row Warns(string entries) => new(entries, "", "") { Inert = Cell.Everywhere };

    public static Row L7(string entries, string calls, string expected) => new(entries, calls, expected) { Inert = Cell.Tcp };

    public static Row Configures(string entries, Func<TestMesh, object?> read, string expected, string reason) =>
        new(entries, "", expected) { Configuration = (read, reason) };

    /// <summary>
    /// Pairs the row with every protocol, caller and destination, both where it takes effect and where it is inert.
    /// </summary>
    /// <param name="random">Null selects all cells.</param>
    public IEnumerable<Cell> Cells(Random? random)
    {
        var cells = AllCells.Where(c => (c & Except) == 0).ToArray();
        random?.Shuffle(cells);
        return random is null ? cells : cells.GroupBy(c => (c & Inert) != 0).SelectMany(Cover);

        static IEnumerable<Cell> Cover(IEnumerable<Cell> candidates)
        {
            for (var missing = candidates.Aggregate((a, b) => a | b); missing != 0;)
            {
                var best = candidates.MaxBy(c => int.PopCount((int)(c & missing)));
                missing &= ~best;
                yield return best;
            }
        }
    }
}
