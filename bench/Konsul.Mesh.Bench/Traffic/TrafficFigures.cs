using System.Globalization;
using System.Text.Json;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.Wire.V1;
using Http = Konsul.Mesh.Bench.Pairs.Http;

namespace Konsul.Mesh.Bench.Traffic;

/// <summary>The cost of an hour of traffic data on one server: query and rehearsal time, CPU per report, and memory.</summary>
internal static class TrafficFigures
{
    /// <summary><c>feed HTTP GRPC SERVICES</c> fills a development server with simulated traffic until it is interrupted.</summary>
    public const string FeedCommand = "feed";

    private const int Services = 5000;
    private const int PathsPerReport = 2000;
    private const int IntervalSeconds = 5;
    private const double MiB = 1 << 20;

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        using var feeder = await TrafficFeeder.ConnectAsync(run.Server.Api, run.Server.Grpc, run.Time, cancel);
        var mesh = new SimulatedTraffic(Services);
        string[] few = [.. mesh.Services.Take(SimulatedTraffic.Block)], rest = [.. mesh.Services.Skip(few.Length)];
        await feeder.RegisterAsync(few, cancel);
        await feeder.ReportAsync(few, mesh.LastHour, cancel);
        List<FigureRow> rows =
            [await QueryAsync(run, "map of 500 services", "traffic/map", "< 200 ms", m => Nodes(m) == few.Length, cancel)];

        await feeder.RegisterAsync(rest, cancel);
        await feeder.ReportAsync(rest, mesh.LastHour, cancel);
        var cpu = ProcStat.CpuMicroseconds(run.Server.Pid);
        await feeder.ReportAsync(mesh.Services, s => [mesh.Interval(s, IntervalSeconds)], cancel);
        rows.Add(Row("server CPU per report of 4 edges", "µs", (ProcStat.CpuMicroseconds(run.Server.Pid) - cpu) / Services));
        rows.Add(Row("traffic window, 10,000 edges for an hour", "MiB", await WindowMiBAsync(run, cancel), "< 96 MiB"));
        rows.Add(Row("private memory of the server, with 5,000 report streams", "MiB", ProcStat.PrivateBytes(run.Server.Pid) / MiB));
        rows.Add(await QueryAsync(
            run, "map of 5,000 services, aggregated", "traffic/map", "< 1,000 ms", m => Nodes(m) is > 1 and <= 500, cancel));
        rows.Add(await QueryAsync(
            run, "one hour of the whole mesh as a series", "traffic/series?window=1h", null, s => Length(s, "Points") > 1, cancel));

        // The worst case: every edge changes and is listed.
        const string DenyAll = """{"DefaultPolicy":"deny"}""";
        rows.Add(await QueryAsync(
            run, "rehearsal of default deny over 10,000 edges", "intentions/rehearse", "< 1,000 ms",
            r => Length(r, "Changes") == 2 * Services, cancel, DenyAll));
        rows.Add(await QueryAsync(
            run, "suggestion for 10,000 edges", "intentions/suggest", null, s => Length(s, "Entries") > Services * 0.9, cancel));
        using var suggestion = JsonDocument.Parse(await SendAsync(run, "intentions/suggest", null, cancel));
        rows.Add(await QueryAsync(
            run, "rehearsal of the suggested entries with default deny", "intentions/rehearse", "< 1,000 ms",
            r => r.GetProperty("Unchanged").GetInt64() > 0.9 * r.GetProperty("Observed").GetInt64(), cancel,
            $$"""{"DefaultPolicy":"deny","Entries":{{suggestion.RootElement.GetProperty("Entries")}}}"""));

        await feeder.ReportAsync(few, s => [DistinctPaths(s)], cancel);
        rows.Add(Row("traffic window after a million distinct paths", "MiB", await WindowMiBAsync(run, cancel), "< 96 MiB"));
        rows.Add(Row("private memory of the server after them", "MiB", ProcStat.PrivateBytes(run.Server.Pid) / MiB));
        return rows;
    }

    public static async Task<int> FeedAsync(string[] arguments, TimeProvider time, TextWriter output, CancellationToken cancel)
    {
        if (arguments is not [var http, var grpc, var count] || !int.TryParse(count, CultureInfo.InvariantCulture, out var services)
            || services < 1 || !Uri.TryCreate($"http://{http}/v1/", UriKind.Absolute, out var api))
        {
            throw new BenchException($"usage: bench {FeedCommand} HTTP_HOST:PORT GRPC_HOST:PORT SERVICES", 64);
        }

        using var feeder = await TrafficFeeder.ConnectAsync(api, grpc, time, cancel);
        var mesh = new SimulatedTraffic(services);
        await feeder.RegisterAsync(mesh.Services, cancel);
        await feeder.ReportAsync(mesh.Services, mesh.LastHour, cancel);
        await output.WriteLineAsync($"reporting for {services} services until interrupted", cancel);
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(IntervalSeconds), time);
        while (await timer.WaitForNextTickAsync(cancel))
            await feeder.ReportAsync(mesh.Services, s => [mesh.Interval(s, IntervalSeconds)], cancel);
        return 0;
    }

    private static int Length(JsonElement parent, string array) => parent.GetProperty(array).GetArrayLength();

    private static int Nodes(JsonElement map) => Length(map, "Edges") > 0 ? Length(map, "Nodes") : 0;

    private static FigureRow Row(string name, string unit, double value, string? wanted = null) =>
        new(name, unit, Spread.Of([value]), wanted);

    /// <summary>Half share a directory, and half share nothing.</summary>
    private static TrafficInterval DistinctPaths(string service)
    {
        var calls = Enumerable.Range(0, PathsPerReport).Select(i =>
            new CallReport { Method = "GET", Path = i % 2 == 0 ? $"/users/{Guid.NewGuid()}/orders" : $"/{Guid.NewGuid()}", Allowed = 1 });
        var edge = new EdgeReport { Inbound = true, Source = "crawler", Destination = service, Requests = PathsPerReport };
        edge.Calls.Add(calls);
        return new TrafficInterval { DurationMs = IntervalSeconds * 1000, Edges = { edge } };
    }

    private static async Task<double> WindowMiBAsync(PartRun run, CancellationToken cancel)
    {
        const string Name = "konsul_traffic_window_bytes ";
        var metrics = await Http.Client.GetStringAsync(new Uri(run.Server.Api, "/metrics"), cancel);
        var line = metrics.Split('\n').FirstOrDefault(l => l.StartsWith(Name, StringComparison.Ordinal))
            ?? throw new BenchException($"the server has no metric {Name}");
        return double.Parse(line[Name.Length..], CultureInfo.InvariantCulture) / MiB;
    }

    private static async Task<FigureRow> QueryAsync(
        PartRun run, string name, string endpoint, string? wanted, Func<JsonElement, bool> isRight, CancellationToken cancel,
        string? post = null)
    {
        List<double> times = [];
        for (var i = 0; i < run.Options.Changes; i++)
        {
            var started = run.Time.GetTimestamp();
            var body = await SendAsync(run, endpoint, post, cancel);
            times.Add(run.Time.GetElapsedTime(started).TotalMilliseconds);
            using var json = JsonDocument.Parse(body);
            if (!isRight(json.RootElement))
                throw new BenchException($"the {name} is wrong");
        }

        return new FigureRow(name, "ms", Spread.Of(times), wanted);
    }

    private static async Task<byte[]> SendAsync(PartRun run, string endpoint, string? post, CancellationToken cancel)
    {
        var method = post is null ? HttpMethod.Get : HttpMethod.Post;
        using var request = new HttpRequestMessage(method, new Uri(run.Server.Api, $"mesh/{endpoint}"));
        request.Content = post is null ? null : new StringContent(post);
        using var response = await Http.Client.SendAsync(request, cancel);
        return response.IsSuccessStatusCode
            ? await response.Content.ReadAsByteArrayAsync(cancel)
            : throw new BenchException($"{endpoint} failed: {await response.Content.ReadAsStringAsync(cancel)}");
    }
}
