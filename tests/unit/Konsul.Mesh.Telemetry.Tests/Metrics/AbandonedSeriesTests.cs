using System.Runtime.CompilerServices;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Telemetry.Tests.Metrics;

/// <summary>Upstreams that are created, called and deleted many times, with no scrape in between.</summary>
public sealed class AbandonedSeriesTests : IDisposable
{
    private const int Upstreams = 1900;

    private readonly MetricRegistry _registry = new(new ManualTimeProvider());
    private readonly MeshMetrics _metrics;

    public AbandonedSeriesTests() => _metrics = new MeshMetrics(_registry);

    public void Dispose() => _registry.Dispose();

    [Fact]
    public void Churn_BeyondTheRoom_DropsTheDeletedUpstreamsAndKeepsTheLiveOne()
    {
        _registry.SeriesRoom = 1000;
        var live = Call("live");

        Churn();
        live.Record(200, ResponseFlag.None, TimeSpan.Zero, 0, 0);

        Assert.InRange(Requests().Count, 1, 500);
        Assert.Equal(2, Requests().Single(series => series.Labels.Any(label => label.Value == "live")).Value);
    }

    [Fact]
    public void Churn_WithinTheRoom_KeepsEverySeriesForTheNextScrape()
    {
        Churn();

        Assert.Equal(Upstreams, Requests().Count);
    }

    private List<MetricReading> Requests() => [.. _registry.Read().Where(series => series.Name == "konsul.mesh.requests")];

    private void Churn()
    {
        for (var i = 0; i < Upstreams; i++)
        {
            CallAndDelete($"preview-{i}");
            if (i % 100 == 0)
            {
                GC.Collect();
            }
        }
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private void CallAndDelete(string service)
    {
        var upstream = _metrics.Upstreams.For(service);
        Call(service);
        _metrics.Upstreams.Remove(service);
        GC.KeepAlive(upstream);
    }

    private RequestRecorder Call(string service)
    {
        TrafficLabels labels = new() { Reporter = Reporter.Source, SourceService = "web", DestinationService = service, Protocol = "http" };
        var recorder = _metrics.Requests.For(labels);
        recorder.Record(200, ResponseFlag.None, TimeSpan.Zero, 0, 0);
        return recorder;
    }
}
