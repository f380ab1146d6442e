using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Report;

namespace Konsul.Mesh.Bench.Everyday;

/// <summary>A gateway's CPU for routes with ordinary settings, each against a plain route of the same gateway in the same round.</summary>
internal static class RouteSettingFigures
{
    private const int Rounds = 7;

    private static readonly Setting Plain = new("a plain route", "plain");

    private static readonly Setting[] Settings =
    [
        new("IdleTimeout", "idle") { Route = """, "Destination": {"IdleTimeout": "60s"}""" },
        new("a header variable", "variable")
        {
            Split = """, "RequestHeaders": {"Set": {"x-client": "%DOWNSTREAM_REMOTE_ADDRESS_WITHOUT_PORT%"}}""",
        },
        new("a mirror of 1%", "mirror") { Route = """, "Mirror": {"Service": "shadow", "Percent": 1}""" },
        new("Compress, small response", "compress") { Rule = """, "Edge": {"Compress": true}""" },
    ];

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        Setting[] all = [Plain, .. Settings];
        await using var pages = await PageGateway.StartAsync(run, all.Select(setting => setting.Json), ["plain", "shadow"], cancel);
        await Http.WaitForAsync(pages.Gateway.Process, pages.Address(Plain.Path), TimeSpan.FromSeconds(15), run.Time, cancel);
        var costs = all.ToDictionary(setting => setting, _ => new List<double>());

        // The first round warms up. Every other one runs backward, so that a drift of the machine favors no setting.
        for (var round = 0; round <= Rounds; round++)
        {
            foreach (var setting in round % 2 == 0 ? all : Enumerable.Reverse(all))
            {
                var cost = await PageGateway.MeasureCpuAsync(pages.Gateway.Process, pages.Address(setting.Path), cancel);
                if (round > 0)
                {
                    costs[setting].Add(cost);
                }
            }
        }

        var ratios = Settings.Select(setting => new FigureRow(
            $"gateway CPU with {setting.Name}, against a plain route", "x",
            Spread.Of(costs[setting].Zip(costs[Plain], (cost, plain) => cost / plain)), "<= 1.3"));
        return [new("gateway CPU per request, plain route", "µs", Spread.Of(costs[Plain]), null), .. ratios];
    }

    /// <summary>One rule. Each property holds further JSON members of that part of it.</summary>
    private sealed record Setting(string Name, string Path)
    {
        public string Rule { get; init; } = "";

        public string Route { get; init; } = "";

        public string Split { get; init; } = "";

        public string Json => $$"""
            {"Route": {"Match": {"HTTP": {"PathPrefix": "/{{Path}}"} } {{Route}} },
              "Splits": [{"Service": "plain", "Weight": 100 {{Split}} }] {{Rule}} }
            """;
    }
}
