namespace Konsul.Mesh.Proxy.Core.Resilience.AdaptiveConcurrency;

/// <summary>Keeps a limit near the concurrency beyond which an app's throughput stops growing. Not thread-safe.</summary>
/// <remarks>
/// Many apps let new calls overtake waiting ones, so their quick calls stay quick however long the queue is. Throughput shows that queue.
/// Kleinrock's power, which is throughput² / concurrency, grows while more calls bring more throughput, and falls afterwards. The
/// limit may be one step above the concurrency with the highest power. Now and then it is halved and that point is sought again, because
/// the app changes, and a lucky window would otherwise stand for good.
/// </remarks>
internal sealed class KneeFinder
{
    private const double Step = 1.5;
    private const int WindowsPerSearch = 20;

    private double _bestPower;
    private double _knee;
    private int _windows;

    /// <param name="limit">The one that was in force during the window, and that held calls back.</param>
    /// <returns>The highest limit for the next window.</returns>
    public double Update(double limit, in WindowSummary window)
    {
        var concurrency = Math.Max(Math.Ceiling(limit), window.Backlog);
        var power = window.Throughput * window.Throughput / concurrency;
        if (power >= _bestPower)
        {
            (_bestPower, _knee) = (power, concurrency);
        }

        if (++_windows < WindowsPerSearch)
        {
            return Step * _knee;
        }

        (_bestPower, _windows) = (0, 0);
        return limit / 2;
    }
}
