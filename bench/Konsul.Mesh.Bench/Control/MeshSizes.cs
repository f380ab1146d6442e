using Konsul.Mesh.Bench.Report;

namespace Konsul.Mesh.Bench.Control;

/// <summary>The two meshes in which a cost is measured, to see whether it grows with the mesh.</summary>
internal static class MeshSizes
{
    public const int Small = 250;
    public const int Large = 2000;

    /// <summary>The cost in each mesh, and its ratio within a round, which has the goal.</summary>
    /// <param name="rounds">Milliseconds of CPU.</param>
    public static IEnumerable<FigureRow> Compare(string cost, IReadOnlyList<(double Small, double Large)> rounds) =>
    [
        new($"{cost}, 250 services", "ms", Spread.Of(rounds.Select(round => round.Small)), null),
        new($"{cost}, 2,000 services", "ms", Spread.Of(rounds.Select(round => round.Large)), null),
        new($"{cost}, 2,000 against 250 services", "x", Spread.Of(rounds.Select(round => round.Large / round.Small)), "<= 2"),
    ];
}
