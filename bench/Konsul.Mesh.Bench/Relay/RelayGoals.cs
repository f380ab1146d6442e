using System.Text.Json;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;

namespace Konsul.Mesh.Bench.Relay;

/// <summary>
/// The goals for traffic between datacenters: the cost of a mesh gateway, and one stream's throughput at high latency. As root they run in
/// a new network namespace. There packets can be delayed, and the gateways get an address other than loopback, on which Konsul Mesh would
/// choose a cheaper congestion control than HAProxy gets.
/// </summary>
internal static class RelayGoals
{
    /// <summary>The benchmark calls itself with this in the namespace.</summary>
    public const string Command = "relay-namespace";
    private const string ResultFile = "relay.json";

    public static async Task<IReadOnlyList<GoalRow>> RunAsync(PartRun run, CancellationToken cancel)
    {
        var options = run.Options;
        var deadline = options.Rounds * (TimeSpan.FromMinutes(1) + (4 * options.Duration));
        if (!Environment.IsPrivilegedProcess || !options.HasProgram("unshare") || !options.HasProgram("ip")
            || (await Tool.RunAsync("unshare", ["--net", "ip", "tuntap", "add", "probe", "mode", "tun"], deadline, cancel)).ExitCode != 0)
        {
            return await MeasureAsync(run, isInNamespace: false, cancel);
        }

        var settings = JsonSerializer.Serialize(
            new Settings(options.KonsulBin, run.Folder, options.Rounds, options.Duration, options.SearchPath));
        var result = await Tool.RunAsync(
            "unshare", ["--net", "dotnet", typeof(RelayGoals).Assembly.Location, Command, settings], deadline, cancel);
        return result.ExitCode == 0
            ? JsonSerializer.Deserialize<GoalRow[]>(await File.ReadAllTextAsync(Path.Combine(run.Folder, ResultFile), cancel))!
            : throw new BenchException($"in the network namespace: {result.Error.Trim()}");
    }

    /// <summary>Leaves the rows in the caller's folder.</summary>
    public static async Task RunInNamespaceAsync(string json)
    {
        var settings = JsonSerializer.Deserialize<Settings>(json)!;
        var (time, folder) = (TimeProvider.System, Path.Combine(settings.Folder, "namespace"));
        var options = new BenchOptions
        {
            KonsulBin = settings.KonsulBin,
            Rounds = settings.Rounds,
            Duration = settings.Duration,
            SearchPath = settings.SearchPath,
        };
        if ((await Tool.RunAsync("ip", ["-oneline", "address"], TimeSpan.FromSeconds(10), default)).Output.Length > 0)
        {
            throw new BenchException($"{Command} changes network settings and must run in a new network namespace");
        }

        // Loopback has this by default. Without it the gateways' time goes to searching for a free port.
        await File.WriteAllTextAsync("/proc/sys/net/ipv4/tcp_tw_reuse", "1");
        PacketDelay.Start(WanGoals.RoundTrip, time);
        foreach (var command in PacketDelay.Setup.Concat(GatewayGoals.Setup))
        {
            if (await Tool.RunAsync("ip", command.Split(' '), TimeSpan.FromSeconds(10), default) is { ExitCode: not 0 } failed)
            {
                throw new BenchException($"ip {command}: {failed.Error}");
            }
        }

        await using var server = await KonsulServer.StartAsync(options.KonsulBin, folder, time, default);
        var rows = await MeasureAsync(new PartRun(options, server, folder, time, TextWriter.Null), isInNamespace: true, default);
        await File.WriteAllTextAsync(Path.Combine(settings.Folder, ResultFile), JsonSerializer.Serialize(rows));
    }

    private static async Task<IReadOnlyList<GoalRow>> MeasureAsync(PartRun run, bool isInNamespace, CancellationToken cancel) =>
    [
        .. await GatewayGoals.RunAsync(run, isInNamespace, cancel),
        .. await WanGoals.RunAsync(run, isInNamespace, cancel),
    ];

    private sealed record Settings(string KonsulBin, string Folder, int Rounds, TimeSpan Duration, IReadOnlyList<string> SearchPath);
}
