using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Cluster;

/// <summary>The impact on the leader's clients of killing as many followers as the cluster tolerates.</summary>
internal sealed class FollowerFigures(BenchOptions options, KonsulCluster cluster, int servers, string folder, TimeProvider time, TextWriter output)
{
    private const int WriteClients = 64;

    /// <summary>From the beginning of the load to the kill.</summary>
    private static readonly TimeSpan Before = TimeSpan.FromSeconds(1);

    public async Task<IReadOnlyList<FigureRow>> RunAsync(CancellationToken cancel)
    {
        var (all, fewer) = (new List<double>(), new List<double>());
        var target = cluster.Write(await cluster.LeaderAsync(cancel));
        await WriteAsync(target, cancel);
        for (var i = 0; i < options.Rounds; i++)
        {
            all.Add((await WriteAsync(target, cancel)).P99);
            fewer.Add(await KillAsync(target, cancel));
        }

        var what = $"{(servers - 1) / 2} of {servers} servers killed (followers)";
        FigureRow[] figures =
        [
            new($"{what}: write p99 before, {WriteClients} clients", "us", Spread.Of(all), null),
            new($"{what}: write p99 from 1 s before the kill", "us", Spread.Of(fewer), null),
            new($"{what}: p99 ratio", "", Spread.Of(all.Zip(fewer, (a, f) => f / a)), "<= 1.1"),
        ];
        foreach (var figure in figures)
        {
            await output.WriteLineAsync(figure.ToString(), cancel);
        }

        return figures;
    }

    private async Task<double> KillAsync(StoreTarget target, CancellationToken cancel)
    {
        var leader = await cluster.LeaderAsync(cancel);
        var victims = Enumerable.Range(1, (servers - 1) / 2).Select(i => (leader + i) % servers).ToArray();
        var load = WriteAsync(target, cancel);
        await Task.Delay(Before, time, cancel);
        await Task.WhenAll(victims.Select(v => cluster.EndAsync(v, Signal.Kill)));
        var p99 = (await load).P99;
        Array.ForEach(victims, cluster.Start);
        foreach (var victim in victims)
        {
            await cluster.ReadyAsync(victim, cancel);
        }

        return cluster.Write(await cluster.LeaderAsync(cancel)).Uri == target.Uri
            ? p99
            : throw new BenchException("the leader changed although only followers were killed");
    }

    private Task<H2Load> WriteAsync(StoreTarget target, CancellationToken cancel) =>
        H2Load.RunAsync([target], WriteClients, 2 * options.Duration, folder, cancel);
}
