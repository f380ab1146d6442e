using System.Globalization;
using Konsul.Mesh.Bench.Parts;
using Konsul.Mesh.Bench.Report;
using Konsul.Mesh.Bench.Workloads;

namespace Konsul.Mesh.Bench.Sidecar;

/// <summary>Private memory of a pair: idle, with more and more connections that all ask without a pause, and when they have gone.</summary>
internal static class MemoryFigures
{
    /// <summary>Well after a proxy has returned the memory of a peak.</summary>
    private static readonly TimeSpan Afterwards = TimeSpan.FromSeconds(70);

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PairFigures pairs, CancellationToken cancel)
    {
        var (run, konsul) = (pairs.Run, pairs.Konsul);
        List<FigureRow> rows = [.. Rows("after startup", [konsul.PrivateBytes()])];
        foreach (var connections in new[] { 64, 1000, run.Options.Connections })
        {
            rows.AddRange(await BusyAsync(pairs, connections, run.Options.Rounds, run.Options.Duration, cancel));
        }

        await Task.Delay(Afterwards, run.Time, cancel);
        return [.. rows, .. Rows("70 s after the load", [konsul.PrivateBytes()])];
    }

    /// <summary>Samples for a minute, because heartbeats and reports leave garbage between two releases.</summary>
    public static async Task<IReadOnlyList<FigureRow>> IdleAsync(PairFigures pairs, CancellationToken cancel)
    {
        var started = pairs.Konsul.PrivateBytes();
        await Task.Delay(TimeSpan.FromSeconds(15), pairs.Run.Time, cancel);
        List<(double, double)> samples = [];
        while (samples.Count < 60)
        {
            await Task.Delay(TimeSpan.FromSeconds(1), pairs.Run.Time, cancel);
            samples.Add(pairs.Konsul.PrivateBytes());
        }

        return [.. Rows("after startup", [started]), .. Rows("idle", samples)];
    }

    /// <summary>The memory goals. Opening thousands of connections takes a few seconds.</summary>
    public static async Task<IReadOnlyList<GoalRow>> GoalsAsync(PartRun run, CancellationToken cancel)
    {
        var options = run.Options;
        var few = await MeasureAsync(64, options.Duration);

        var many = await MeasureAsync(options.Connections, options.Duration + TimeSpan.FromSeconds(3));
        double? goalOfMany = options.Connections == 10_000 ? 150 : null;
        return
        [
            .. few.Select(row => new GoalRow(row.Name, row.Value, 32, Unit: row.Unit)),
            .. many.Select(row => new GoalRow(row.Name, row.Value, goalOfMany, Unit: row.Unit)),
        ];

        Task<FigureRow[]> MeasureAsync(int connections, TimeSpan duration)
        {
            var own = run with { Folder = Path.Combine(run.Folder, $"{connections}") };
            return PairFigures.RunAsync(own, (pairs, _) => BusyAsync(pairs, connections, options.Rounds, duration, cancel), cancel);
        }
    }

    private static async Task<FigureRow[]> BusyAsync(
        PairFigures pairs, int connections, int rounds, TimeSpan duration, CancellationToken cancel)
    {
        var load = WorkloadCatalog.Get("get", connections);
        List<(double, double)> samples = [];
        for (var round = 0; round < rounds; round++)
        {
            var sample = await PairMeter.MeasureAsync(pairs.Konsul, load, duration, pairs.Run.Folder, pairs.Run.Time, cancel);
            samples.Add((sample.Outbound.Bytes, sample.Inbound.Bytes));
        }

        return Rows(string.Create(CultureInfo.InvariantCulture, $"{connections:N0} busy connections"), samples);
    }

    private static FigureRow[] Rows(string when, List<(double Calling, double Called)> bytes) =>
    [
        new($"private memory, {when}, outbound sidecar", "MB", Spread.Of(bytes.Select(b => b.Calling / 1e6)), null),
        new($"private memory, {when}, inbound sidecar", "MB", Spread.Of(bytes.Select(b => b.Called / 1e6)), null),
    ];
}
