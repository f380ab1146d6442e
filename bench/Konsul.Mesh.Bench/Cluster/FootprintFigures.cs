using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Cluster;

/// <summary>What a user meets first, against etcd: the programs' size, a server's start and idle cost, and one read with the CLI.</summary>
internal sealed class FootprintFigures(BenchOptions options, string folder, TimeProvider time, TextWriter output)
{
    private const string Key = "footprint";
    private const int ReadsPerRound = 10;

    private static readonly string[] ServerImagePrograms = ["konsul-server", "konsul-controller", "konsulctl"];
    private static readonly TimeSpan HalfMinute = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PollEvery = TimeSpan.FromMilliseconds(5);

    private readonly List<FigureRow> _figures = [];

    public async Task<IReadOnlyList<FigureRow>> RunAsync(RequestFiles requests, CancellationToken cancel)
    {
        var bytes = ServerImagePrograms.Sum(name => new FileInfo(Path.Combine(options.KonsulBin, name)).Length);
        await ReportAsync(new FigureRow("the three programs of the server image", "MB", Spread.Of([bytes / 1e6]), "<= 120 MB"));
        await StartsAsync(cancel);
        await AloneAsync(cancel);
        await IdleClustersAsync(requests, cancel);
        return _figures;
    }

    private async Task StartsAsync(CancellationToken cancel)
    {
        var (konsul, etcd) = (new List<double>(), new List<double>());
        for (var round = 0; round < options.Rounds; round++)
        {
            await using (var server = await KonsulServer.StartAsync(options.KonsulBin, Path.Combine(folder, $"{round}"), time, cancel))
            {
                konsul.Add(server.StartToReady.TotalMilliseconds);
            }

            await using var member = EtcdMember.Create(1)[0];
            etcd.Add((await StartAsync(member, cancel)).TotalMilliseconds);
        }

        await CompareAsync("a server's start to ready", "ms", konsul, etcd, "<= 1.0");
    }

    private async Task AloneAsync(CancellationToken cancel)
    {
        await using var server = await KonsulServer.StartAsync(options.KonsulBin, Path.Combine(folder, "alone"), time, cancel);
        await using var member = EtcdMember.Create(1)[0];
        await StartAsync(member, cancel);
        await IdleAsync("one idle server", [server.Pid], [member.Process.Id], "<= 2", cancel);

        var konsulctl = Path.Combine(options.KonsulBin, "konsulctl");
        string[] toKonsul = ["--address", server.Api.GetLeftPart(UriPartial.Authority), "kv"];
        string[] toEtcd = ["--endpoints", member.Endpoint];
        await TimeAsync(konsulctl, [.. toKonsul, "put", Key, "value"], cancel);
        await TimeAsync("etcdctl", [.. toEtcd, "put", Key, "value"], cancel);
        var (konsul, etcd) = (new List<double>(), new List<double>());
        for (var i = 0; i < options.Rounds * ReadsPerRound; i++)
        {
            konsul.Add(await TimeAsync(konsulctl, [.. toKonsul, "get", Key], cancel));
            etcd.Add(await TimeAsync("etcdctl", [.. toEtcd, "get", Key], cancel));
        }

        await CompareAsync("one read with the CLI", "ms", konsul, etcd, "<= 2");
    }

    private async Task IdleClustersAsync(RequestFiles requests, CancellationToken cancel)
    {
        await using var konsul = await KonsulCluster.StartAsync(options.KonsulBin, folder, requests, time, cancel);
        await using var etcd = await EtcdCluster.StartAsync(requests, time, cancel);
        int[] servers = [.. Enumerable.Range(0, IStoreCluster.Servers).Select(server => konsul.Process(server).Id)];
        await IdleAsync("three idle servers", servers, [.. etcd.Pids], goal: null, cancel);
    }

    /// <summary>Measures the second half minute of processes that have just started.</summary>
    private async Task IdleAsync(string what, int[] konsul, int[] etcd, string? goal, CancellationToken cancel)
    {
        await Task.Delay(HalfMinute, time, cancel);
        var (konsulBefore, etcdBefore) = (Usage.Of(konsul), Usage.Of(etcd));
        await Task.Delay(HalfMinute, time, cancel);
        var konsulRate = Usage.Of(konsul).PerSecondSince(konsulBefore);
        var etcdRate = Usage.Of(etcd).PerSecondSince(etcdBefore);

        await CompareAsync($"CPU of {what}", "millicores", [konsulRate.CpuMilliseconds], [etcdRate.CpuMilliseconds], goal);
        await CompareAsync($"wakeups of {what}", "/s", [konsulRate.Wakeups], [etcdRate.Wakeups], goal: null);
    }

    private async Task<TimeSpan> StartAsync(EtcdMember member, CancellationToken cancel)
    {
        var started = time.GetTimestamp();
        member.Start();
        await Http.WaitForAsync(member.Process, new Uri(member.Address, "health"), Deadline, time, cancel, PollEvery);
        return time.GetElapsedTime(started);
    }

    /// <returns>The milliseconds from the command's start to its exit.</returns>
    private async Task<double> TimeAsync(string program, string[] arguments, CancellationToken cancel)
    {
        var started = time.GetTimestamp();
        var result = await Tool.RunAsync(program, arguments, Deadline, cancel);
        return result.ExitCode == 0
            ? time.GetElapsedTime(started).TotalMilliseconds
            : throw new BenchException($"{program} exited with {result.ExitCode}: {result.Error}");
    }

    private async Task CompareAsync(string what, string unit, List<double> konsul, List<double> etcd, string? goal)
    {
        await ReportAsync(new FigureRow($"{what}: konsul", unit, Spread.Of(konsul), null));
        await ReportAsync(new FigureRow($"{what}: etcd", unit, Spread.Of(etcd), null));
        await ReportAsync(new FigureRow($"{what}: ratio", "", Spread.Of(konsul.Zip(etcd, (own, other) => own / other)), goal));
    }

    private Task ReportAsync(FigureRow figure)
    {
        _figures.Add(figure);
        return output.WriteLineAsync(figure.ToString());
    }

    private sealed record Usage(double CpuMilliseconds, double Wakeups)
    {
        public static Usage Of(int[] pids) => new(pids.Sum(ProcStat.CpuMicroseconds) / 1e3, pids.Sum(ProcStat.Wakeups));

        public Usage PerSecondSince(Usage before) => new(
            (CpuMilliseconds - before.CpuMilliseconds) / HalfMinute.TotalSeconds, (Wakeups - before.Wakeups) / HalfMinute.TotalSeconds);
    }
}
