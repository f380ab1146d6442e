using System.Globalization;
using Konsul.Mesh.Bench.Processes;

namespace Konsul.Mesh.Bench.Cluster;

/// <summary>nghttp2's load generator: closed loop. Times in microseconds.</summary>
internal sealed record H2Load(double RequestsPerSecond, double P50, double P99, double Max)
{
    private static readonly TimeSpan Piece = TimeSpan.FromSeconds(2);

    /// <summary>Loads all targets at once, the clients shared among them; any answer but 200 is a failure.</summary>
    public static async Task<H2Load> RunAsync(
        IReadOnlyList<StoreTarget> targets, int clients, TimeSpan duration, string folder, CancellationToken cancel) =>
        Of(await LoadAsync(targets, clients, duration, folder, cancel), duration);

    /// <summary>The same for as long as something else takes, and up to two seconds longer.</summary>
    public static async Task<H2Load> RunWhileAsync(IReadOnlyList<StoreTarget> targets, int clients, Task other, string folder, CancellationToken cancel)
    {
        var (times, duration) = (new List<double>(), TimeSpan.Zero);
        for (; !other.IsCompleted; duration += Piece)
        {
            times.AddRange(await LoadAsync(targets, clients, Piece, folder, cancel));
        }

        return Of([.. times], duration);
    }

    private static H2Load Of(double[] times, TimeSpan duration)
    {
        Array.Sort(times);
        return new H2Load(times.Length / duration.TotalSeconds, At(0.5), At(0.99), times[^1]);

        double At(double share) => times[(int)(share * (times.Length - 1))];
    }

    private static async Task<double[]> LoadAsync(IReadOnlyList<StoreTarget> targets, int clients, TimeSpan duration, string folder, CancellationToken cancel)
    {
        var shares = Enumerable.Range(0, targets.Count).Select(i => (clients / targets.Count) + (i < clients % targets.Count ? 1 : 0)).ToArray();
        var logs = shares.Select((_, i) => Path.Combine(folder, $"h2load-{i}.log")).ToArray();
        var took = await Task.WhenAll(targets.Select((t, i) => RunAsync(t, shares[i], duration, logs[i], cancel)));
        var times = took.SelectMany(t => t).ToArray();
        return times.Length > 0 ? times : throw new BenchException($"h2load got no response from {targets[0].Uri}");
    }

    private static Task<List<double>> RunAsync(StoreTarget target, int clients, TimeSpan duration, string log, CancellationToken cancel) =>
        MeasureAsync(
            [.. target.Arguments, .. target.Arguments.Contains("-i") ? Array.Empty<string>() : [target.Uri.AbsoluteUri]],
            clients, 1, duration, log, cancel);

    /// <summary>The latency of each request, with <paramref name="streams"/> requests in flight on each connection.</summary>
    public static async Task<List<double>> MeasureAsync(
        IEnumerable<string> request, int clients, int streams, TimeSpan duration, string log, CancellationToken cancel)
    {
        File.Delete(log);
        string[] arguments = ["-c", $"{clients}", "-m", $"{streams}", "-D", $"{duration.TotalSeconds:0}", "--log-file", log, .. request];
        var result = await Tool.RunAsync("h2load", arguments, duration + TimeSpan.FromSeconds(20), cancel);
        return result.ExitCode == 0 ? Read(log) : throw new BenchException($"h2load failed: {result.Output}{result.Error}");
    }

    /// <summary>A line a request: when it began, its status (-1 when it failed), how long it took.</summary>
    private static List<double> Read(string log)
    {
        var took = new List<double>();
        foreach (var line in File.ReadLines(log))
        {
            var fields = line.Split('\t');
            if (fields is not [_, "200", var microseconds])
            {
                throw new BenchException($"a request under load did not return 200: {line}");
            }

            took.Add(double.Parse(microseconds, CultureInfo.InvariantCulture));
        }

        return took;
    }
}
