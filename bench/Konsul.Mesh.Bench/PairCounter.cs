using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.Bench.Verification;
using Konsul.Mesh.Bench.Workloads;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench;

/// <summary>Counts the work per request of Konsul Mesh's pairs, which shows changes that are too small to time.</summary>
internal sealed class PairCounter(BenchOptions options, PairSetup setup, BenchReport report, TextWriter output)
{
    /// <summary>Under Callgrind. With fewer, new connections and background work dominate the count.</summary>
    private const int Requests = 20_000;
    private const int MaxSeconds = 40;

    /// <summary>A proxy counts Valgrind's memory as its own. This leaves it room, on the same path as under any other limit.</summary>
    private const int CallgrindMebibytes = 2048;

    /// <summary>For perf to attach before the load, and to outlast it.</summary>
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(1);

    public async Task RunAsync(IReadOnlyList<Workload> all, CancellationToken cancel)
    {
        foreach (var name in options.Pairs.Where(p => p.Split('-')[0] == "konsul" && all.Any(load => options.Measures(p, load))))
        {
            var loads = all.Where(load => options.Measures(name, load));
            if (PairStarter.WhyNot(name, setup.Topology, options) is { } reason)
            {
                report.Skipped.Add($"{name}: {reason}");
            }
            else if (await report.TryAsync(name, () => CountCallsAndBytesAsync(name, loads, cancel), output, cancel))
            {
                await report.TryAsync(name, () => CountInstructionsAsync(name, loads, cancel), output, cancel);
            }
        }
    }

    private static Side[] SidesOf(KonsulPair pair) =>
        [new("outbound", pair.Outbound.Id, pair.AdminPorts.Outbound), new("inbound", pair.Inbound.Id, pair.AdminPorts.Inbound)];

    /// <summary>At full speed, because a slower proxy makes larger batches.</summary>
    private async Task CountCallsAndBytesAsync(string name, IEnumerable<Workload> loads, CancellationToken cancel)
    {
        await using var pair = (KonsulPair)await PairStarter.StartAsync(name, options, setup, cancel);
        await new PairVerifier(setup.Time).VerifyAsync(pair, setup.Certificates.LoadServer, cancel);
        var sides = SidesOf(pair);
        foreach (var load in loads)
        {
            await load.VerifyAsync(pair, cancel);
            await SendAsync(pair, load, options.Duration, cancel);
            var allocated = await Task.WhenAll(sides.Select(AllocatedAsync));
            var calls = Task.WhenAll(sides.Select(s => PairProfiler.CountSystemCallsAsync(s.Pid, options.Duration + (2 * Margin), cancel)));
            await Task.Delay(Margin, setup.Time, cancel);
            var requests = await SendAsync(pair, load, options.Duration, cancel);
            foreach (var (side, before, count) in sides.Zip(allocated, await calls))
            {
                Add($"{load.Name}, {name}, {side.Name}", "system calls", count / requests);
                Add($"{load.Name}, {name}, {side.Name}", "bytes allocated", (await AllocatedAsync(side) - before) / requests);
            }
        }

        async Task<double> AllocatedAsync(Side side) =>
            (await MetricsPage.ReadAsync(side.AdminPort, cancel)).Sum("dotnet_gc_heap_total_allocated_bytes_total");
    }

    private async Task CountInstructionsAsync(string name, IEnumerable<Workload> loads, CancellationToken cancel)
    {
        var bin = Path.GetFullPath(name == KonsulPair.NameBefore ? options.Before : options.KonsulBin);
        var (own, profiles) = (setup.For($"{name}-callgrind"), Directory.CreateDirectory(options.CountFolder).FullName);
        var callgrind = new Callgrind(own.Folder);
        await callgrind.WrapAsync(Path.Combine(bin, "konsul-proxy"), cancel);
        File.CreateSymbolicLink(Path.Combine(own.Folder, "konsul-server"), Path.Combine(bin, "konsul-server"));
        var wrapped = options with { KonsulBin = own.Folder, Before = own.Folder };
        var limits = own.Limits.IsLimited ? ProxyLimits.Of(CallgrindMebibytes) : own.Limits;
        await using var pair = (KonsulPair)await PairStarter.StartAsync(name, wrapped, own with { Limits = limits }, cancel);
        await new PairVerifier(setup.Time).VerifyAsync(pair, setup.Certificates.LoadServer, cancel);
        var (sides, warmup) = (SidesOf(pair), options.Rounds * options.Duration);
        await Task.WhenAll(sides.Select(side => Callgrind.StartAsync(side.Pid, cancel)));
        foreach (var load in loads)
        {
            await load.VerifyAsync(pair, cancel);
            var rate = await SendAsync(pair, load, warmup, cancel) / warmup.TotalSeconds;
            var duration = TimeSpan.FromSeconds(Math.Min(MaxSeconds, Math.Ceiling(Requests / rate)));
            await Task.WhenAll(sides.Select(side => Callgrind.ZeroAsync(side.Pid, cancel)));
            var requests = await SendAsync(pair, load, duration, cancel);
            foreach (var side in sides)
            {
                var count = await callgrind.DumpAsync(side.Pid, Path.Combine(profiles, $"{load.Name}-{name}-{side.Name}.out"), cancel);
                Add($"{load.Name}, {name}, {side.Name}", "instructions", count / requests);
            }
        }
    }

    private async Task<long> SendAsync(ProxyPair pair, Workload load, TimeSpan duration, CancellationToken cancel) =>
        (await load.RunAsync(pair, duration, setup.Folder, setup.Time, cancel)).Requests;

    private void Add(string subject, string unit, double? perRequest)
    {
        if (perRequest is not { } value)
        {
            report.Skipped.Add($"{subject}: {unit} cannot be counted here");
            return;
        }

        report.Figures.Add(new($"{subject}: per request", unit, Spread.Of([value]), null));
        output.WriteLine(report.Figures[^1]);
    }

    private sealed record Side(string Name, int Pid, int AdminPort);
}
