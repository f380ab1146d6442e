using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Report;

namespace Konsul.Mesh.Bench.Parts;

/// <summary>One benchmark and the programs that it needs. Each gets a new server.</summary>
internal sealed record Part(
    string Name, IReadOnlyList<string> Programs, Func<PartRun, CancellationToken, Task<IReadOnlyList<FigureRow>>> Measure)
{
    /// <summary>Why the run's memory limits do not apply to it, for the report; null if they do.</summary>
    public string? OwnLimits { get; init; }
}

/// <summary>The context of one part. Its folder is deleted afterwards.</summary>
internal sealed record PartRun(BenchOptions Options, KonsulServer Server, string Folder, TimeProvider Time, TextWriter Output);
