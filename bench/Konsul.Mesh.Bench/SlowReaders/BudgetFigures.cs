using Konsul.Mesh.Bench.Load;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Report;

namespace Konsul.Mesh.Bench.SlowReaders;

/// <summary>Each <see cref="SlowReaderCase"/> as a benchmark, with both proxies under <c>MEMORY_MIB</c>.</summary>
internal static class BudgetFigures
{
    private const double Mebibyte = 1024 * 1024;

    public static IEnumerable<Part> Parts => SlowReaderCase.All.Select(test =>
        new Part(test.Name, [], (run, cancel) => RunAsync(run, test, cancel)) { OwnLimits = LimitsNote.InCgroup });

    private static async Task<IReadOnlyList<FigureRow>> RunAsync(PartRun run, SlowReaderCase test, CancellationToken cancel)
    {
        var limit = run.Options.MemoryMebibytes;
        var result = await new SlowReaderRun(run, test) { Mebibytes = limit }.MeasureAsync(cancel);
        var unlimited = await new SlowReaderRun(run, test) { Mebibytes = null }.MeasureAsync(cancel);
        ProxyUsage[] proxies = [result.Source, result.Destination];
        return
        [
            Row("proxies killed", "", proxies.Count(proxy => proxy.ExitCode is not null), "0"),
            .. result.Transfers.CountBy(outcome => outcome)
                .Select(o => Row(o.Key, "transfers", o.Value, o.Key == LateTransfers.Complete ? $"{test.Count}" : "0")),
            Row("small calls failed", "", result.SmallOutcomes.Count(outcome => outcome != LateTransfers.Complete), "0"),
            Row("slowest small call", "s", result.SmallCalls.Max(call => call.Duration.TotalSeconds), "<= 1"),
            Row("slowest in the same flow", "s", result.SameFlow.Max(call => call.Duration.TotalSeconds), null),
            Row("source peak, with sockets", "MiB", result.Source.PeakBytes / Mebibyte, $"< {limit}"),
            Row("destination peak, with sockets", "MiB", result.Destination.PeakBytes / Mebibyte, $"< {limit}"),
            Row("CPU of both", "s", CpuOf(result), null),
            Row("CPU against no limit", "", CpuOf(result) / CpuOf(unlimited), "<= 1.25"),
            Row("duration", "s", result.Duration.TotalSeconds, null),
        ];

        static double CpuOf(SlowReaderResult measured) => measured.Source.CpuSeconds + measured.Destination.CpuSeconds;

        FigureRow Row(string figure, string unit, double value, string? wanted) =>
            new($"{test.Name}: {figure}", unit, Spread.Of([value]), wanted);
    }
}
