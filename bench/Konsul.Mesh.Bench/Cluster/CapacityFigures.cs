using System.Net;
using System.Net.Http.Json;
using System.Text;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Cluster;

/// <summary>How many keys a server accepts under the chart's memory limit, and what it and etcd take for the same keys.</summary>
internal sealed class CapacityFigures(BenchOptions options, string folder, TimeProvider time, TextWriter output)
{
    private const int LimitMebibytes = 512;
    private const double MiB = 1 << 20;
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(10);

    private readonly List<FigureRow> _figures = [];

    public async Task<IReadOnlyList<FigureRow>> RunAsync(RequestFiles requests, CancellationToken cancel)
    {
        await CompareAsync(requests, valueBytes: 256 * 1024, ">= 200", cancel);
        await CompareAsync(requests, valueBytes: 1024, ">= 200", cancel);
        await CompareAsync(requests, valueBytes: 100, goal: null, cancel);
        return _figures;
    }

    private async Task CompareAsync(RequestFiles requests, int valueBytes, string? goal, CancellationToken cancel)
    {
        var (keys, konsul) = await FillKonsulAsync(requests, valueBytes, cancel);
        var etcd = await FillEtcdAsync(keys, valueBytes, cancel);
        var what = $"values of {valueBytes} bytes at {LimitMebibytes} MiB";
        await ReportAsync($"{what}: keys accepted", "", keys, null);
        await ReportAsync($"{what}: size accepted", "MiB", (double)keys * valueBytes / MiB, goal);
        await ReportAsync($"{what}: private memory of konsul", "MiB", konsul / MiB, null);
        await ReportAsync($"{what}: private memory of etcd", "MiB", etcd / MiB, null);
        await ReportAsync($"{what}: ratio of the memory", "", (double)konsul / etcd, "<= 1.0");
    }

    private async Task<(int Keys, long Memory)> FillKonsulAsync(RequestFiles requests, int valueBytes, CancellationToken cancel)
    {
        using var cgroup = new MemoryCgroup(options.KonsulBin, folder, LimitMebibytes, "konsul-server");
        var data = Path.Combine(folder, $"{valueBytes}");
        await using var konsul = await KonsulCluster.StartAsync(cgroup.Bin, data, requests, time, cancel, servers: 1);
        var keys = 0;
        while (true)
        {
            var batch = Batch(keys, valueBytes).ToList();
            var operations = batch.Select(pair => new { KV = new { Verb = "set", pair.Key, pair.Value } });
            using var response = await Http.Client.PutAsJsonAsync(new Uri(konsul.Api(0), "txn"), operations, cancel);
            if (response.StatusCode == HttpStatusCode.InsufficientStorage)
                break;
            response.EnsureSuccessStatusCode();
            keys += batch.Count;
        }

        await Task.Delay(Rest, time, cancel);
        return (keys, ProcStat.PrivateBytes(konsul.Process(0).Id));
    }

    private async Task<long> FillEtcdAsync(int keys, int valueBytes, CancellationToken cancel)
    {
        await using var etcd = EtcdMember.Create(1)[0];
        etcd.Start();
        await Http.WaitForAsync(etcd.Process, new Uri(etcd.Address, "health"), Deadline, time, cancel);
        for (var written = 0; written < keys;)
        {
            var batch = Batch(written, valueBytes).ToList();
            var puts = batch.Select(pair => new { requestPut = new { key = Encoding.UTF8.GetBytes(pair.Key), value = pair.Value } });
            using var response = await Http.Client.PostAsJsonAsync(new Uri(etcd.Address, "v3/kv/txn"), new { success = puts }, cancel);
            response.EnsureSuccessStatusCode();
            written += batch.Count;
        }

        await Task.Delay(Rest, time, cancel);
        return ProcStat.PrivateBytes(etcd.Process.Id);
    }

    private static IEnumerable<(string Key, byte[] Value)> Batch(int first, int valueBytes) =>
        Enumerable.Range(first, KeyFiller.BatchSize(valueBytes)).Select(key => KeyFiller.Pair(key, valueBytes));

    private Task ReportAsync(string what, string unit, double value, string? goal)
    {
        _figures.Add(new FigureRow(what, unit, Spread.Of([value]), goal));
        return output.WriteLineAsync(_figures[^1].ToString());
    }
}
