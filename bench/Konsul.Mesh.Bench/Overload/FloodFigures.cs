using System.Text.Json.Nodes;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Overload;

/// <summary>
/// A quiet caller sends 10 calls a second to an app that serves 40, and another caller adds 70 for a while. Each way to the app has an
/// instance of its own, and all get the same calls at the same time.
/// </summary>
internal sealed class FloodFigures(PartRun run, BusyApp app, DisposableList programs)
{
    private const int QuietRate = 10;
    private const int FloodRate = 70;

    // In seconds.
    private const double FloodStart = 8;
    private const double FloodEnd = 48;
    private const double End = 58;

    public static IEnumerable<Part> Parts => BusyApp.All.Select(app => new Part($"flood-{app.Name}", ["haproxy"], async (run, cancel) =>
    {
        await using var programs = new DisposableList();
        return await new FloodFigures(run, app, programs).MeasureAsync(cancel);
    }));

    private async Task<IReadOnlyList<FigureRow>> MeasureAsync(CancellationToken cancel)
    {
        Way[] ways =
        [
            await StartMeshAsync($"{app.Limit}", new Goals(Success: 99, Work: 90, Recovery: 2, Grace: 0), cancel),
            await StartMeshAsync("auto", new Goals(Success: 95, Work: 80, Recovery: 5, Grace: 10), cancel),
            await StartMeshAsync("none", goals: null, cancel),
            await StartHaProxyAsync(ranksCallers: false, cancel),
            await StartHaProxyAsync(ranksCallers: true, cancel),
        ];
        using var calls = new TimedCalls(run.Time);
        var rows = await Task.WhenAll(ways.Select(async way =>
        {
            var flooding = calls.SendAsync(way.Flooder, FloodRate, FloodStart, FloodEnd, cancel);
            var quiet = await calls.SendAsync(way.Quiet, QuietRate, 0, End, cancel);
            return Rows(way, quiet, all: [.. quiet, .. await flooding]);
        }));
        return [.. rows.SelectMany(ofWay => ofWay)];
    }

    private FigureRow[] Rows(Way way, TimedCalls.Call[] quiet, TimedCalls.Call[] all)
    {
        var judgedFrom = FloodStart + (way.Goals?.Grace ?? 0);
        var success = quiet.Where(call => call.Sent >= judgedFrom && call.Sent < FloodEnd).Average(call => call.Succeeded ? 100 : 0);
        var served = all.Count(call => call is { Succeeded: true, Ended: >= FloodStart and < FloodEnd });
        var work = 100 * served / (BusyApp.Capacity * (FloodEnd - FloodStart));
        var recovery = all.Where(call => !call.Succeeded).Select(call => call.Ended - FloodEnd).Append(0).Max();
        return
        [
            Row("the quiet caller's calls that succeed", "%", success, $">= {way.Goals?.Success}"),
            Row("useful work, against the capacity", "%", work, $">= {way.Goals?.Work}"),
            Row("the last failure after the flood", "s", recovery, $"<= {way.Goals?.Recovery}"),
        ];

        FigureRow Row(string name, string unit, double value, string wanted) =>
            new($"{app.Name}, {way.Name}: {name}", unit, Spread.Of([value]), way.Goals is null ? null : wanted);
    }

    private async Task<Way> StartMeshAsync(string limit, Goals? goals, CancellationToken cancel)
    {
        var service = $"api-{limit}";
        var defaults = new JsonObject { ["Kind"] = "service-defaults", ["Name"] = service, ["ConcurrencyLimit"] = limit };
        await run.Server.PutAsync("config", defaults, cancel);
        await StartSidecarAsync(service, await StartAppAsync(cancel), []);
        return new Way($"ConcurrencyLimit {limit}", await StartCallerAsync("web"), await StartCallerAsync("batch"), goals);

        async Task<Uri> StartCallerAsync(string name)
        {
            var port = FreePorts.Next();
            return await WaitForAsync(await StartSidecarAsync($"{name}-{limit}", FreePorts.Next(), [(service, port)]), port, cancel);
        }

        async Task<ProgramProcess> StartSidecarAsync(string name, int appPort, (string, int)[] upstreams)
        {
            await run.Server.RegisterAsync(name, name, appPort, upstreams, cancel);
            string[] role = ["--sidecar-for", name];
            var sidecar = await KonsulSidecar.StartAsync(run.Options.KonsulBin, run.Folder, name, run.Server, role, run.Time, cancel);
            return programs.Add(sidecar.Process);
        }
    }

    /// <param name="ranksCallers">Whether a hand-written rule puts the quiet caller first in the queue.</param>
    private async Task<Way> StartHaProxyAsync(bool ranksCallers, CancellationToken cancel)
    {
        var (quiet, flooder) = (FreePorts.Next(), FreePorts.Next());
        var file = Path.Combine(run.Folder, $"haproxy-{quiet}.cfg");
        await File.WriteAllTextAsync(file, $$"""
            global
              nbthread 1
              maxconn 1000
              no strict-limits
            listen api
              mode http
              bind 127.0.0.1:{{quiet}}
              bind 127.0.0.1:{{flooder}}
              timeout connect 5s
              timeout client 60s
              timeout server 60s
              timeout queue 1s
              http-request set-priority-class int({{(ranksCallers ? -1 : 0)}}) if { dst_port {{quiet}} }
              server app 127.0.0.1:{{await StartAppAsync(cancel)}} maxconn {{app.Limit}}

            """, cancel);
        var process = programs.Add(ProgramProcess.StartMeasured("haproxy", "haproxy", ["-db", "-q", "-f", file]));
        var name = ranksCallers ? "HAProxy with a rule for the caller" : "HAProxy with maxconn";
        return new Way(name, await WaitForAsync(process, quiet, cancel), await WaitForAsync(process, flooder, cancel), Goals: null);
    }

    private async Task<int> StartAppAsync(CancellationToken cancel)
    {
        var port = FreePorts.Next();
        await WaitForAsync(programs.Add(app.Start(port)), port, cancel);
        return port;
    }

    private async Task<Uri> WaitForAsync(ProgramProcess process, int port, CancellationToken cancel)
    {
        var address = new Uri($"http://127.0.0.1:{port}/");
        await Http.WaitForAsync(process, address, TimeSpan.FromSeconds(30), run.Time, cancel);
        return address;
    }

    /// <param name="Grace">The first seconds of the flood, in which the quiet caller's calls are not judged.</param>
    private sealed record Goals(int Success, int Work, int Recovery, int Grace);

    private sealed record Way(string Name, Uri Quiet, Uri Flooder, Goals? Goals);
}
