using System.Globalization;
using System.IO.Compression;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Agents;

/// <summary>
/// An edge agent in a memory cgroup. The servers are down for the middle half of the run. A second outage then fills the queue, and the
/// agent is killed and has to start with all of its state.
/// </summary>
internal sealed class EdgeFigures(PartRun run, AgentCluster cluster, MqttDevices devices, MemoryCgroup cgroup, CancellationToken cancel)
{
    private const int LimitMebibytes = 50;
    private const double MiB = 1024 * 1024;

    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(5);

    private readonly List<(double Private, double Charged)> _samples = [];
    private (ProgramProcess Process, Uri Api) _agent;
    private string[] _options = [];

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        using var cgroup = new MemoryCgroup(await CopyUncachedAsync(run, cancel), run.Folder, LimitMebibytes);
        await using var devices = new MqttDevices(run.Folder);
        await devices.ConnectAsync(cancel);
        await using var cluster = await AgentCluster.StartAsync(run, cancel);
        var figures = new EdgeFigures(run, cluster, devices, cgroup, cancel);
        try
        {
            return await figures.MeasureAsync();
        }
        catch (HttpRequestException e)
        {
            var output = figures._agent.Process?.Output;
            throw new BenchException($"{e.Message} after {cgroup.OomKills} OOM kills; the agent printed:\n{output}");
        }
    }

    /// <summary>The kernel charges a file's pages to their first reader, so the agent runs from an uncached copy.</summary>
    private static async Task<string> CopyUncachedAsync(PartRun run, CancellationToken cancel)
    {
        var folder = Directory.CreateDirectory(Path.Combine(run.Folder, "program")).FullName;
        var copy = Path.Combine(folder, "konsul-proxy");
        File.Copy(Path.Combine(run.Options.KonsulBin, "konsul-proxy"), copy);
        var dropped = await Tool.RunAsync("dd", [$"of={copy}", "oflag=nocache", "conv=notrunc,fdatasync", "count=0"], Deadline, cancel);
        return dropped.ExitCode == 0 ? folder : throw new BenchException(dropped.Error);
    }

    private static FigureRow Row(string name, string unit, string? goal, params IEnumerable<double> values) =>
        new(name, unit, Spread.Of(values), goal);

    private async Task<FigureRow[]> MeasureAsync()
    {
        using var load = await StartSiteAsync();
        var quarter = run.Options.Minutes * 60 / 4;
        await RunAsync(load, quarter, writes: false);
        var cached = await MetricAsync("konsul_agent_cache_entries");
        await cluster.KillServersAsync();
        await RunAsync(load, 2 * quarter, writes: true);
        var restarting = cluster.RestartServersAsync();
        await RunAsync(load, quarter, writes: false);
        await restarting;
        var cpu = ProcStat.CpuMicroseconds(_agent.Process.Id) / 1e6;
        var (samples, queued, lost) = (_samples.ToList(), load.Queued.Count, await CountLostAsync(load));
        var healthy = await CountHealthyDevicesAsync();

        await CrashWithFullQueueAsync(load);
        await run.Output.WriteAsync(string.Concat(load.Failures.Take(5).Select(failure => $"{failure}\n")));
        return
        [
            Row("Edge agent, cached responses", "", null, cached),
            Row("Edge agent, lookup p99", "ms", null, load.Latencies.Percentile(99)),
            Row("Edge agent, CPU", "%", null, 100 * cpu / (4 * quarter)),
            Row("Edge agent, healthy devices in the catalog at the end", "", $"at least {MqttDevices.Count}", healthy),
            Row("Edge agent, failed lookups", "", "under 1", load.Failures.Count),
            Row("Edge agent, writes queued in the outage", "", null, queued),
            Row("Edge agent, lost of those", "", "under 1", lost),
            Row("Edge agent, writes in a full queue at a crash", "", null, load.Queued.Count - queued),
            Row("Edge agent, lost of those too", "", "under 1", await CountLostAsync(load) - lost),
            Row("Edge agent, OOM kills", "", "under 1", cgroup.OomKills),
            Row("Edge agent, private memory", "MiB", null, samples.Select(sample => sample.Private)),
            Row("Edge agent, with the kernel's share", "MiB", $"under {LimitMebibytes}", samples.Select(sample => sample.Charged)),
            Row("konsul-proxy, compressed with gzip", "MB", null, await CompressedBytesAsync() / 1e6),
        ];
    }

    private async Task<EdgeLoad> StartSiteAsync()
    {
        await EdgeLoad.SeedAsync(cluster);
        var agentToken = await cluster.TokenAsync("""node "site" { policy = "write" }""");
        var deviceToken = await cluster.TokenAsync($$"""service "{{MqttDevices.Service}}" { policy = "write" }""");
        var appToken = await cluster.TokenAsync("""
            node_prefix "" { policy = "read" }
            service_prefix "" { policy = "read" }
            key_prefix "" { policy = "write" }
            """);
        _options = ["--mode=edge", $"--token={agentToken}", $"--default-token={deviceToken}", $"--mqtt-broker={devices.Broker}"];
        _agent = await cluster.StartAgentAsync("site", cgroup.Bin, server: null, _options);
        await _agent.Process.WaitForLineAsync("Subscribed to");

        var started = run.Time.GetTimestamp();
        for (var device = 0; device < MqttDevices.Count; device++)
        {
            await devices.RegisterAsync(device, cancel);
        }

        await UntilAsync("the devices are registered", async () => await CountHealthyDevicesAsync() == MqttDevices.Count);
        await run.Output.WriteLineAsync($"the devices were in the catalog after {run.Time.GetElapsedTime(started).TotalSeconds:0.0} s");
        return new EdgeLoad(devices, appToken, run.Time, cancel) { Agent = _agent.Api };
    }

    private async Task RunAsync(EdgeLoad load, int seconds, bool writes)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1), run.Time);
        for (var i = 0; i < seconds; i++)
        {
            var second = _samples.Count;
            await load.RunSecondAsync(second, writes);
            _samples.Add((ProcStat.PrivateBytes(_agent.Process.Id) / MiB, cgroup.ReadUsage().Total / MiB));
            if (second % 15 == 0)
            {
                var cpu = ProcStat.CpuMicroseconds(_agent.Process.Id) / 1e6;
                await run.Output.WriteLineAsync(
                    $"{second} s: {_samples[^1].Private:0.0} MiB private, {load.Queued.Count} writes, {cpu:0.0} s of CPU");
            }

            await timer.WaitForNextTickAsync(cancel);
        }
    }

    private async Task CrashWithFullQueueAsync(EdgeLoad load)
    {
        await cluster.KillServersAsync();
        while (await load.TryWriteAsync())
        {
            cancel.ThrowIfCancellationRequested();
        }

        await _agent.Process.EndAsync(Signal.Kill);
        _agent = await cluster.StartAgentAsync("site", cgroup.Bin, server: null, _options);
        load.Agent = _agent.Api;
        await RunAsync(load, seconds: 30, writes: false);
        await cluster.RestartServersAsync();
    }

    /// <summary>Waits for the queue to drain, and compares the servers' values with the acknowledged ones.</summary>
    private async Task<int> CountLostAsync(EdgeLoad load)
    {
        await UntilAsync("the queue drains", async () => await MetricAsync("konsul_agent_queued_writes") == 0);
        var entries = await cluster.Admin.GetFromJsonAsync<JsonArray>(new Uri(cluster.Servers.Api(0), "kv/site/?recurse"), cancel);
        var stored = entries!.ToDictionary(entry => (string)entry!["Key"]!, entry => Convert.FromBase64String((string)entry!["Value"]!));
        return load.Queued.Count(write => !stored.TryGetValue(write.Key, out var value) || Encoding.UTF8.GetString(value) != write.Value);
    }

    private async Task<int> CountHealthyDevicesAsync()
    {
        var target = new Uri(cluster.Servers.Api(0), $"health/checks/{MqttDevices.Service}");
        return (await cluster.Admin.GetFromJsonAsync<JsonArray>(target, cancel))!.Count(check => (string?)check!["Status"] != "critical");
    }

    private async Task<double> MetricAsync(string name)
    {
        var lines = (await Http.Client.GetStringAsync(new Uri(_agent.Api, "/metrics"), cancel)).Split('\n');
        return double.Parse(lines.Single(line => line.Split(' ', '{')[0] == name).Split(' ')[^1], CultureInfo.InvariantCulture);
    }

    private Task UntilAsync(string what, Func<Task<bool>> holds) => Poll.UntilAsync(
        what,
        async _ =>
        {
            _agent.Process.ThrowIfEnded();
            return await holds() ? null : _agent.Process.Output;
        },
        Deadline,
        run.Time,
        cancel,
        TimeSpan.FromMilliseconds(500));

    private async Task<long> CompressedBytesAsync()
    {
        using var compressed = new MemoryStream();
        await using (var gzip = new GZipStream(compressed, CompressionLevel.SmallestSize, leaveOpen: true))
        {
            await gzip.WriteAsync(await File.ReadAllBytesAsync(Path.Combine(run.Options.KonsulBin, "konsul-proxy"), cancel), cancel);
        }

        return compressed.Length;
    }
}
