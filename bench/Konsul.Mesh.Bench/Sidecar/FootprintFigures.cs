using System.Globalization;
using Konsul.Mesh.Bench.Load;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Report;

namespace Konsul.Mesh.Bench.Sidecar;

/// <summary>Private memory of a pair: idle, with more and more connections that all ask without a pause, and when they have gone.</summary>
internal static class FootprintFigures
{
    /// <summary>A proxy gives back what it has not needed for 30 to 60 s.</summary>
    private static readonly TimeSpan Afterwards = TimeSpan.FromSeconds(70);

    public static async Task<IReadOnlyList<FigureRow>> RunAsync(PairFigures pairs, CancellationToken cancel)
    {
        var (run, konsul) = (pairs.Run, pairs.Konsul);
        List<FigureRow> rows = [.. Rows("idle", [konsul.PrivateBytes()])];
        foreach (var connections in new[] { 64, 1000, run.Options.Connections })
        {
            List<(double, double)> samples = [];
            for (var round = 0; round < run.Options.Rounds; round++)
            {
                var sample = await PairMeter.MeasureAsync(konsul, new LoadShape(connections, "34B", Body.Small, "--timeout", "30s"), run.Options.Duration, run.Time, cancel);
                samples.Add((sample.OutboundBytes, sample.InboundBytes));
            }

            rows.AddRange(Rows(string.Create(CultureInfo.InvariantCulture, $"{connections:N0} busy connections"), samples));
        }

        await Task.Delay(Afterwards, run.Time, cancel);
        return [.. rows, .. Rows("70 s after the load", [konsul.PrivateBytes()])];
    }

    private static FigureRow[] Rows(string when, List<(double Calling, double Called)> bytes) =>
    [
        new($"private memory, {when}, outbound sidecar", "MB", Spread.Of(bytes.Select(b => b.Calling / 1e6)), null),
        new($"private memory, {when}, inbound sidecar", "MB", Spread.Of(bytes.Select(b => b.Called / 1e6)), null),
    ];
}
