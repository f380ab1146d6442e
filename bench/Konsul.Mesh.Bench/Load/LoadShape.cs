using Konsul.Mesh.Bench.Pairs;

namespace Konsul.Mesh.Bench.Load;

/// <summary>So many connections, each asking for the same body again as soon as it has it (closed loop).</summary>
/// <param name="Kind">What is asked for.</param>
/// <param name="Arguments">For wrk.</param>
internal sealed record LoadShape(int Connections, string Kind, Body Body, params string[] Arguments)
{
    public static readonly IReadOnlyList<LoadShape> All =
    [
        new(64, "34B", Body.Small), new(1, "34B", Body.Small), new(8, "34B", Body.Small), new(256, "34B", Body.Small),
        new(64, "16KB", Body.Large), new(1, "16KB", Body.Large), new(32, "100KB", Body.Huge),
        new(64, "post", Body.Small, "-s", Path.Combine(AppContext.BaseDirectory, "post.lua")),
        new(64, "chunked", Body.Chunked),
        new(16, "close", Body.Small, "-H", "Connection: close"),
    ];

    public string Name => $"{Connections}x{Kind}";

    /// <exception cref="BenchException">There is none of that name.</exception>
    public static LoadShape Of(string name) =>
        All.FirstOrDefault(l => l.Name == name) ?? throw new BenchException(
            $"unknown load '{name}' in LOADS; valid loads are {string.Join(", ", All.Select(l => l.Name))}", 64);
}
