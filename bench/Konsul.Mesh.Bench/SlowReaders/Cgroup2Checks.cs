using System.Globalization;
using Konsul.Mesh.Bench.Load;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Processes;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.SlowReaders;

/// <summary>
/// The checks of eng/suites/cgroup2.sh, which runs them in a virtual machine: slow readers at 256 MiB. Each prints
/// one line that starts with "passed:" or "failed:".
/// </summary>
internal sealed class Cgroup2Checks(BenchOptions options, TimeProvider time, TextWriter output)
{
    /// <summary>Followed by the address that stands for another host, and the names of the cases.</summary>
    public const string Command = "cgroup2";

    private const int ServerMebibytes = 512;
    private const int Mebibyte = 1024 * 1024;
    private const long UnlimitedHeapReservation = 256L * 1024 * Mebibyte;

    private int _failures;

    public async Task<int> RunAsync(string peerAddress, IEnumerable<string> names, CancellationToken cancel)
    {
        var tests = names.Select(Find).ToList();
        var folder = Directory.CreateTempSubdirectory("konsul-cgroup2-").FullName;
        using var cgroup = new MemoryCgroup(options.KonsulBin, folder, ServerMebibytes, "konsul-server");
        await using var server = await KonsulServer.StartAsync(cgroup.Bin, folder, time, cancel);
        await CheckAsync("the server finds its limit", () => Task.FromResult(CheckHeapLimit(server)));


        // Each proxy gets a real cgroup instead.
        server.ProxyLimits = ProxyLimits.None;
        var run = new PartRun(options, server, folder, time, output);
        foreach (var test in tests)
        {
            await CheckAsync(test.Name, () => CheckSlowReadersAsync(run, test, peerAddress, cancel));
        }

        return _failures == 0 ? 0 : 1;

        async Task CheckAsync(string name, Func<Task<List<string>>> findProblems)
        {
            List<string> problems;
            try
            {
                problems = await findProblems();
            }
            catch (Exception e) when (BenchException.IsOfOnePart(e, cancel))
            {
                problems = [e.Message];
            }

            _failures += problems.Count;
            await output.WriteLineAsync(problems.Count == 0 ? $"passed: {name}" : $"failed: {name}: {string.Join("; ", problems)}", cancel);
        }
    }

    private static SlowReaderCase Find(string name)
    {
        var cases = SlowReaderCase.All.ToDictionary(test => test.Name);
        return cases.GetValueOrDefault(name)
            ?? throw new BenchException($"unknown case '{name}'; valid cases are {string.Join(", ", cases.Keys)}", 64);
    }

    /// <summary>
    /// The runtime derives the server's heap limit from its cgroup, but a Native AOT program does not report that limit.
    /// Its address space shows whether it has one: without a limit, the garbage collector reserves at least 256 GiB.
    /// </summary>
    private static List<string> CheckHeapLimit(KonsulServer server)
    {
        var reserved = ProcStat.AddressSpaceBytes(server.Pid);
        return reserved is > 0 and < UnlimitedHeapReservation ? [] : [$"it has reserved {Size(reserved)} MiB of address space"];
    }

    private async Task<List<string>> CheckSlowReadersAsync(PartRun run, SlowReaderCase test, string peerAddress, CancellationToken cancel)
    {
        var pressuresBefore = CountTcpMemoryPressures();
        var result = await new SlowReaderRun(run, test)
        {
            Mebibytes = ProxyLimits.FloodMebibytes,
            PeerAddress = peerAddress,

            // The clients and both proxies may share one emulated core, on which 300 handshakes outlast the default timeouts.
            HasLongTimeouts = true,
        }.MeasureAsync(cancel);

        var slowestCall = result.SmallCalls.Max(call => call.Duration).TotalSeconds;
        await output.WriteLineAsync(string.Create(CultureInfo.InvariantCulture, $"""
            {test.Name}: {result.Duration.TotalSeconds:0} s; {result.SmallCalls.Length} small calls, slowest {slowestCall:0.0} s
              transfers:   {string.Join(", ", result.Transfers.CountBy(outcome => outcome).Select(o => $"{o.Value} {o.Key}"))}
              source:      {Describe(result.Source)}
              destination: {Describe(result.Destination)}
            """), cancel);

        // The flooding client may lose its own calls.
        List<string> problems =
        [
            .. ProblemsOf(test.IsIngress ? "the gateway" : "the source sidecar", result.Source),
            .. ProblemsOf("the destination sidecar", result.Destination),
            .. FailuresOf("small calls", result.SmallCalls.Select(call => call.Outcome)),
        ];
        if (CountTcpMemoryPressures() > pressuresBefore)
        {
            problems.Add("the machine ran short of TCP memory (tcp_mem), which shrinks the buffers under test");
        }

        return problems;
    }

    private static string Describe(ProxyUsage proxy) =>
        $"limit {Size(proxy.LimitBytes)}, memory.peak {Size(proxy.KernelPeakBytes)}, sampled {Size(proxy.PeakBytes)}, "
        + $"sock {Size(proxy.PeakSocketBytes)} MiB; events: max {proxy.LimitHits}, oom_kill {proxy.OomKills}; shed {proxy.ShedCount}";

    private static string Size(long bytes) => ((double)bytes / Mebibyte).ToString("0.#", CultureInfo.InvariantCulture);

    private static IEnumerable<string> ProblemsOf(string name, ProxyUsage proxy)
    {
        if (proxy.BudgetBytes <= 0 || proxy.BudgetBytes >= proxy.LimitBytes)
        {
            yield return $"{name} did not find its limit: its budget is {proxy.BudgetBytes} bytes";
        }

        if (proxy.OomKills > 0)
        {
            yield return $"{name} was killed for memory";
        }
        else if (proxy.ExitCode is { } code)
        {
            yield return $"{name} exited with {code}";
        }
    }

    private static IEnumerable<string> FailuresOf(string kind, IEnumerable<string> outcomes) => outcomes
        .Where(outcome => outcome != LateTransfers.Complete)
        .CountBy(outcome => outcome)
        .Select(failure => $"{failure.Value} {kind} ended as {failure.Key}");

    /// <summary>The file has a line of names and then a line of values for each protocol.</summary>
    private static long CountTcpMemoryPressures()
    {
        var rows = File.ReadLines("/proc/net/netstat").Select(line => line.Split(' ')).Where(row => row[0] == "TcpExt:").ToList();
        var column = Array.IndexOf(rows[0], "TCPMemoryPressures");
        return long.Parse(rows[1][column], CultureInfo.InvariantCulture);
    }
}
