using System.Globalization;

namespace Konsul.Mesh.Bench.Pairs;

/// <summary>One scrape of a proxy's metrics.</summary>
internal sealed class MetricsPage(string text)
{
    public static async Task<MetricsPage> ReadAsync(int adminPort, CancellationToken cancel) =>
        new(await Http.Client.GetStringAsync(new Uri($"http://127.0.0.1:{adminPort}/metrics"), cancel));

    /// <summary>The sum of the series that start with <paramref name="prefix"/>.</summary>
    public double Sum(string prefix) => text.Split('\n').Where(line => line.StartsWith(prefix, StringComparison.Ordinal))
        .Sum(line => double.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture));
}
