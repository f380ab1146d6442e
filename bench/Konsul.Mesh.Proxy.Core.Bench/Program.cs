using System.Collections.Immutable;
using System.Diagnostics;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Bench;

// Measures one pick and one update. Reports the fastest of many short batches, to exclude noise from other processes.
const int Batches = 400;
const int PicksEach = 500;
const int Changes = 20;
var sizes = args.Length > 0 ? args.Select(int.Parse).ToArray() : [3, 10_000];
Console.WriteLine("| endpoints | algorithm | pick, ns | bytes allocated by a pick | another address for one endpoint, µs | one endpoint gone, µs |");
Console.WriteLine("|---|---|---|---|---|---|");
foreach (var size in sizes)
{
    foreach (var algorithm in Enum.GetValues<BalancingAlgorithm>())
    {
        var cluster = new BenchCluster(algorithm, size);
        var (pick, allocated) = MeasurePicks(cluster);
        var moved = MeasureChanges(cluster, turn => cluster.Push(turn * 37 % size, turn));
        var gone = MeasureChanges(cluster, turn => cluster.Push(-1, turn).RemoveAt(turn * 37 % size));
        Console.WriteLine($"| {size} | {BalancingNames.Of(algorithm)} | {pick:0} | {allocated:0.##} | {moved:0} | {gone:0} |");
    }
}

Console.WriteLine("\n| rate limit | a request that passes, ns | requests for one question to the store |");
Console.WriteLine("|---|---|---|");
foreach (var mode in new[] { "local", "leased" })
{
    var (nanoseconds, requests) = LimitCosts.Measure(mode);
    Console.WriteLine($"| {mode} | {nanoseconds:0} | {(mode == "local" ? "-" : $"{requests:0}")} |");
}

if (OperatingSystem.IsLinux())
{
    Console.WriteLine($"\n| open connections | finding a client's user, µs (goal: {OwnerLookupCost.GoalMicroseconds}) |");
    Console.WriteLine("|---|---|");
    foreach (var connections in new[] { 10, 5_000 })
    {
        Console.WriteLine($"| {connections} | {OwnerLookupCost.Measure(connections):0.0} |");
    }
}

if (Environment.GetEnvironmentVariable("REDIS") is { } redis)
{
    foreach (var mode in new[] { "local", "leased", "local", "leased" })
    {
        var (microseconds, requests) = await LimitCosts.MeasureAsync(mode, redis);
        Console.WriteLine($"3,000 requests/s, {mode}, Redis at {redis}: {microseconds:0.00} µs of CPU for each, pauses included; {requests:0} requests for one question");
    }
}

static (double Nanoseconds, double Bytes) MeasurePicks(BenchCluster cluster)
{
    var least = long.MaxValue;
    var bytes = 0L;
    for (var batch = 0; batch < Batches; batch++)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        var start = Stopwatch.GetTimestamp();
        for (var i = 0; i < PicksEach; i++)
        {
            var load = cluster.State.Pick((ulong)i * 0x9e3779b97f4a7c15, [])!.Load;
            load.Begin(start);
            load.End();
        }

        least = Math.Min(least, Stopwatch.GetTimestamp() - start);
        bytes = GC.GetAllocatedBytesForCurrentThread() - before;
    }

    return (least * 1e9 / Stopwatch.Frequency / PicksEach, (double)bytes / PicksEach);
}

static double MeasureChanges(BenchCluster cluster, Func<int, ImmutableArray<Endpoint>> change)
{
    var least = long.MaxValue;
    for (var turn = 1; turn <= Changes; turn++)
    {
        cluster.Update(cluster.Endpoints);
        var changed = change(turn);
        var start = Stopwatch.GetTimestamp();
        cluster.Update(changed);
        least = Math.Min(least, Stopwatch.GetTimestamp() - start);
    }

    return least * 1e6 / Stopwatch.Frequency;
}
