using System.Text.Json.Nodes;
using Konsul.Mesh.Bench.Certificates;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.Bench.Workloads;

namespace Konsul.Mesh.Bench.Sidecar;

/// <summary>What a concurrency limit costs a pair while no request has to wait.</summary>
internal static class QueueCostFigures
{
    private const int Connections = 64;

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        var certificates = await MeshCertificates.CreateAsync(Path.Combine(run.Folder, "certificates"), cancel);
        await using var app = await NginxApp.StartAsync(Path.Combine(run.Folder, "app"), run.Time, cancel);
        var load = WorkloadCatalog.Get("get", Connections);
        var bin = run.Options.KonsulBin;
        List<FigureRow> rows = [];
        foreach (var limit in (string[])[$"{2 * Connections}", "auto"])
        {
            List<(double Off, double On)> rounds = [];
            for (var start = 0; start < run.Options.Rounds; start++)
            {
                var setup = new PairSetup(Path.Combine(run.Folder, $"{limit}-{start}"), certificates, app.Port, run.Time);
                await using var off = await KonsulPair.StartAsync(bin, setup.For("off"), null, cancel);
                await using var server = await KonsulServer.StartAsync(bin, setup.Folder, run.Time, cancel);
                var defaults = new JsonObject { ["Kind"] = "service-defaults", ["Name"] = "api", ["ConcurrencyLimit"] = limit };
                await server.PutAsync("config", defaults, cancel);
                await using var on = await KonsulPair.StartAsync(bin, setup.For("on"), server, cancel);
                rounds.AddRange(await PairOverhead.AlternateAsync([off, on], load, run, cancel));
            }

            rows.Add(new($"added CPU below the limit {limit}, with its 95% confidence interval", "%", PairOverhead.Of(rounds), "<= 5"));
        }

        return rows;
    }
}
