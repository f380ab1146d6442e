using System.Globalization;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Cluster;

/// <summary>Transfers a large snapshot to a wiped server while clients write, then repeats it and kills the server halfway.</summary>
internal sealed class TransferFigures(BenchOptions options, KonsulCluster cluster, string folder, TimeProvider time, TextWriter output)
{
    private const int WriteClients = 64;
    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(2);

    public async Task<IReadOnlyList<FigureRow>> RunAsync(CancellationToken cancel)
    {
        var leader = await cluster.LeaderAsync(cancel);
        var filled = await new KeyFiller(cluster, options.Keys, options.ValueBytes, time).RunAsync(leader, cancel);
        await output.WriteLineAsync(
            FormattableString.Invariant($"{options.Keys:N0} keys of {options.ValueBytes} B written in {filled.TotalSeconds:0.0} s"), cancel);
        var target = cluster.Write(leader);

        // Always wipe the same server: it rejoins as a non-voter for a few seconds, so the other two must form the quorum.
        var emptied = (leader + 1) % IStoreCluster.Servers;
        var (quiet, busy, took, resumed, sent) = (new List<double>(), new List<double>(), new List<double>(), new List<double>(), new List<double>());
        for (var i = 0; i < options.Rounds; i++)
        {
            quiet.Add((await WriteWhileAsync(target, Task.Delay(3 * options.Duration, time, cancel), cancel)).P99);
            var transfer = FromNothingAsync(emptied, cancel);
            busy.Add((await WriteWhileAsync(target, transfer, cancel)).P99);
            took.Add(await transfer);
            var interrupted = InterruptedAsync(leader, emptied, cancel);
            await WriteWhileAsync(target, interrupted, cancel);
            var (seconds, share) = await interrupted;
            resumed.Add(seconds);
            sent.Add(share);
        }

        var state = FormattableString.Invariant(
            $"{(double)options.Keys * options.ValueBytes / 1e6:N0} MB snapshot transfer to an empty server under load");
        FigureRow[] figures =
        [
            new($"{state}: time to ready", "s", Spread.Of(took), "<= 15 for 1 GB"),
            new($"write p99 without a transfer, {WriteClients} clients", "us", Spread.Of(quiet), null),
            new("write p99 during the transfer", "us", Spread.Of(busy), null),
            new("write p99 ratio, with a transfer to without", "", Spread.Of(quiet.Zip(busy, (q, b) => b / q)), "<= 1.5"),
            new($"{state}, killed halfway and restarted: time to ready", "s", Spread.Of(resumed), null),
            new("bytes sent for the resumed transfer / snapshot size", "", Spread.Of(sent), "< 1.1"),
        ];
        foreach (var figure in figures)
        {
            await output.WriteLineAsync(figure.ToString(), cancel);
        }

        return figures;
    }

    /// <summary>The time of another build, and the ratio to it. Both lists are results of <see cref="RunAsync"/>.</summary>
    public static FigureRow[] Compare(IReadOnlyList<FigureRow> own, IReadOnlyList<FigureRow> before)
    {
        var (ownTime, timeBefore) = (own[0], before[0]);
        var ratio = Spread.Of([ownTime.Value.Median / timeBefore.Value.Median]);
        return
        [
            timeBefore with { Name = $"{timeBefore.Name}, the build BEFORE" },
            new("time to ready, ratio to the build BEFORE", "", ratio, null),
        ];
    }

    private Task<H2Load> WriteWhileAsync(StoreTarget target, Task other, CancellationToken cancel) =>
        H2Load.RunWhileAsync([target], WriteClients, other, folder, cancel);

    /// <returns>Seconds from its start.</returns>
    private async Task<double> FromNothingAsync(int server, CancellationToken cancel)
    {
        await StartEmptyAsync(server);
        return (await cluster.ReadyAsync(server, cancel)).TotalSeconds;
    }

    /// <returns>Seconds from its first start, and bytes sent to the snapshot's.</returns>
    private async Task<(double Seconds, double Sent)> InterruptedAsync(int leader, int server, CancellationToken cancel)
    {
        var before = await SentAsync(leader, cancel);
        var started = time.GetTimestamp();
        await StartEmptyAsync(server);
        var length = 0L;
        await Poll.UntilAsync("half of the snapshot transferred", _ =>
        {
            var held = Incoming(server, out length);
            return Task.FromResult(held > 0 && held >= length / 2 ? null : $"{held} of {length} bytes");
        }, Deadline, time, cancel);
        await cluster.EndAsync(server, Signal.Kill);
        cluster.Start(server);
        await cluster.ReadyAsync(server, cancel);
        return (time.GetElapsedTime(started).TotalSeconds, (await SentAsync(leader, cancel) - before) / length);
    }

    private async Task StartEmptyAsync(int server)
    {
        await cluster.EndAsync(server, Signal.Kill);
        Directory.Delete(cluster.DataFolder(server), recursive: true);
        cluster.Start(server);
    }

    /// <summary>Bytes received of an incoming snapshot. The total length is in the file's name.</summary>
    private long Incoming(int server, out long length)
    {
        length = 0;
        var data = new DirectoryInfo(cluster.DataFolder(server));
        if (!data.Exists || data.EnumerateFiles("incoming-*.part", SearchOption.AllDirectories).FirstOrDefault() is not { } file)
        {
            return 0;
        }

        length = long.Parse(file.Name.Split('-')[3], CultureInfo.InvariantCulture);
        return file.Length;
    }

    private async Task<double> SentAsync(int leader, CancellationToken cancel)
    {
        var metrics = await Http.Client.GetStringAsync(new Uri(cluster.Api(leader), "/metrics"), cancel);
        return metrics.Split('\n').Where(l => l.StartsWith("konsul_raft_peer_snapshot_bytes_total", StringComparison.Ordinal))
            .Sum(l => double.Parse(l.Split(' ')[1], CultureInfo.InvariantCulture));
    }
}
