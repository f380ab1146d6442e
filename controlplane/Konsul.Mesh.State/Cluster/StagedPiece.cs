using System.Globalization;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.State.Cluster;

/// <summary>A piece of a snapshot that is being restored through the log.</summary>
/// <param name="Upload">The upload's ID.</param>
/// <param name="Number">From 0.</param>
/// <param name="Bytes">At most what a command may hold.</param>
internal sealed record StagedPiece(string Upload, int Number, ReadOnlyMemory<byte> Bytes)
{
    public string Key => KeyOf(Number);

    public static string KeyOf(int number) => number.ToString("x8", CultureInfo.InvariantCulture);

    /// <summary>However small the state is, the snapshot may be large.</summary>
    public StagedPiece PagedOut(StateMemory memory) => this with { Bytes = memory.PageOut(Bytes.Span, long.MaxValue)?.Memory ?? Bytes };
}
