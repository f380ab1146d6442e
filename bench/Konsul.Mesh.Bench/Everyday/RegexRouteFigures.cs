using System.Text.Json.Nodes;
using Konsul.Mesh.Bench.Load;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Bench.Everyday;

/// <summary>A caller whose upstream has a hundred regex routes, against one whose upstream has a hundred prefixes.</summary>
internal sealed class RegexRouteFigures(PartRun run, int appPort, CancellationToken cancel)
{
    private const int Routes = 100;
    private const int Edits = 3;
    private const int Connections = 32;
    private const string EveryRoute = """
        local routes, sent = nil, 0
        function init(args) routes = tonumber(args[1]) end
        function request()
          sent = sent + 1
          return wrk.format("GET", "/api/v3/carts" .. (sent % routes) .. "/" .. sent .. "/items/7")
        end
        """;

    private static readonly TimeSpan MemorySample = TimeSpan.FromMilliseconds(5);

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        await using var app = await NginxApp.StartAsync(Path.Combine(run.Folder, "app"), run.Time, cancel);
        return await new RegexRouteFigures(run, app.Port, cancel).MeasureAsync();
    }

    private async Task<IReadOnlyList<FigureRow>> MeasureAsync()
    {
        await using var prefixes = await StartAsync("prefixes", "PathPrefix", route => $"/api/v3/carts{route}/");
        await using var regexes = await StartAsync("regexes", "PathRegex", route => $"/api/v3/carts{route}/[0-9]+/items(/.*)?");
        var prefixPeak = await PeakDuringEditsAsync(prefixes);
        var regexPeak = await PeakDuringEditsAsync(regexes);

        var script = Path.Combine(run.Folder, "every-route.lua");
        await File.WriteAllTextAsync(script, EveryRoute, cancel);
        var cpu = new Dictionary<Pair, List<double>> { [prefixes] = [], [regexes] = [] };
        for (var round = 0; round < run.Options.Rounds; round++)
        {
            foreach (var pair in round % 2 == 0 ? [prefixes, regexes] : new[] { regexes, prefixes })
            {
                var before = ProcStat.CpuMicroseconds(pair.Caller.Process.Id);
                var result = await Wrk.ScriptAsync(pair.Address, Connections, run.Options.Duration, script, $"{Routes}", cancel);
                cpu[pair].Add((ProcStat.CpuMicroseconds(pair.Caller.Process.Id) - before) / result.Requests);
            }
        }

        var cpuRatios = cpu[regexes].Zip(cpu[prefixes], (regex, prefix) => regex / prefix);
        return
        [
            new($"{Routes} regex routes: the caller's peak memory", "MiB", Spread.Of([regexPeak / (1 << 20)]), null),
            new($"{Routes} regex routes against prefixes: peak memory", "", Spread.Of([regexPeak / prefixPeak]), "at most 1.3"),
            new($"{Routes} regex routes: the caller's CPU per request", "µs", Spread.Of(cpu[regexes]), null),
            new($"{Routes} regex routes against prefixes: CPU", "", Spread.Of(cpuRatios), "at most 1.5"),
        ];
    }

    private async Task<Pair> StartAsync(string service, string field, Func<int, string> path)
    {
        var port = FreePorts.Next();
        var caller = $"to-{service}";
        var defaults = new JsonObject { ["Kind"] = "service-defaults", ["Name"] = service, ["Protocol"] = "http" };
        await run.Server.PutAsync("config", defaults, cancel);
        await run.Server.RegisterAsync(service, service, appPort, [], cancel);
        await run.Server.RegisterAsync(caller, caller, FreePorts.Next(), [(service, port)], cancel);
        var callee = await StartSidecarAsync(service);
        try
        {
            return new Pair(service, field, path, new Uri($"http://127.0.0.1:{port}"), await StartSidecarAsync(caller), callee);
        }
        catch
        {
            await callee.Process.DisposeAsync();
            throw;
        }
    }

    private Task<KonsulSidecar> StartSidecarAsync(string id) =>
        KonsulSidecar.StartAsync(run.Options.KonsulBin, run.Folder, id, run.Server, ["--sidecar-for", id], run.Time, cancel);

    /// <summary>Writes the router and edits it. The last route responds with the edition, which shows when the caller has it.</summary>
    private async Task<double> PeakDuringEditsAsync(Pair pair)
    {
        var peak = 0L;
        var edition = new Uri(pair.Address, "/edition");
        for (var edit = 0; edit <= Edits; edit++)
        {
            await run.Server.PutAsync("config", Router(pair, edit), cancel);
            var deadline = run.Time.GetUtcNow() + TimeSpan.FromSeconds(30);
            for (var shown = ""; shown != $"{edit}";)
            {
                await Task.Delay(MemorySample, run.Time, cancel);
                using var response = await Http.Client.GetAsync(edition, cancel);
                shown = await response.Content.ReadAsStringAsync(cancel);
                peak = Math.Max(peak, ProcStat.PrivateBytes(pair.Caller.Process.Id));
                if (run.Time.GetUtcNow() > deadline)
                {
                    throw new BenchException($"the caller of {pair.Service} did not get its routes");
                }
            }
        }

        return peak;
    }

    private static JsonObject Router(Pair pair, int edition)
    {
        var routes = Enumerable.Range(0, Routes).Select(route => new JsonObject
        {
            ["Match"] = new JsonObject { ["HTTP"] = new JsonObject { [pair.Field] = pair.Path(route) } },
            ["Destination"] = new JsonObject { ["PathRewrite"] = Body.Small.Path },
        });
        var last = new JsonObject
        {
            ["Match"] = new JsonObject { ["HTTP"] = new JsonObject { ["PathExact"] = "/edition" } },
            ["Response"] = new JsonObject { ["StatusCode"] = 200, ["Body"] = $"{edition}" },
        };
        return new JsonObject { ["Kind"] = "service-router", ["Name"] = pair.Service, ["Routes"] = new JsonArray([.. routes, last]) };
    }

    private sealed record Pair(
        string Service, string Field, Func<int, string> Path, Uri Address, KonsulSidecar Caller, KonsulSidecar Callee)
        : IAsyncDisposable
    {
        public async ValueTask DisposeAsync()
        {
            await Caller.Process.DisposeAsync();
            await Callee.Process.DisposeAsync();
        }
    }
}
