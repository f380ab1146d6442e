using System.Runtime.CompilerServices;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Tests.Metrics;

public sealed class MetricRegistryTests : IDisposable
{
    private readonly ManualTimeProvider _time = new();
    private readonly MetricRegistry _registry;

    public MetricRegistryTests() =>
        _registry = new MetricRegistry(_time, new MetricRegistryOptions { MaxSeries = 3, IdleAfter = TimeSpan.FromMinutes(15) });

    public void Dispose() => _registry.Dispose();

    [Fact]
    public async Task Inc_ManyThreads_LosesNothing()
    {
        var counter = _registry.Counter("t.hits", "{hit}", "Hits.").With();
        var histogram = _registry.Histogram("t.time", "s", "Time.", [1, 2]).With();
        var gauge = _registry.Gauge("t.active", "{thing}", "Active.").With();

        await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => Task.Run(() =>
        {
            for (var i = 0; i < 20_000; i++)
            {
                counter.Inc(2);
                histogram.Observe(1.5);
                gauge.Inc(i % 2 == 0 ? 1 : -1);
            }
        })));

        Assert.Equal(320_000, counter.Value);
        Assert.Equal(["0", "160000", "160000"], Values("t_time_seconds_bucket"));
        Assert.Equal(240_000, histogram.Sum, 3);
        Assert.Equal(0, gauge.Value);
    }

    [Fact]
    public void Write_ResolvedSeries_AllocatesNothing()
    {
        var counters = _registry.Counter("t.hits", "{hit}", "Hits.", "a", "b");
        var counter = counters.With("x", "y");
        var histogram = _registry.Histogram("t.time", "s", "Time.").With();
        var gauge = _registry.Gauge("t.active", "{thing}", "Active.").With();
        gauge.Inc(1);

        var allocated = Allocated.By(() =>
        {
            for (var i = 0; i < 1000; i++)
            {
                counter.Inc(1);
                histogram.Observe(0.3);
                gauge.Inc(1);
                counters.With("x", "y").Inc(1);
            }
        });

        Assert.Equal(0, allocated);
        Assert.Equal(Allocated.Runs * 2000, counter.Value);
    }

    [Fact]
    public void With_SameLabels_ReturnsSameSeries()
    {
        var family = _registry.Counter("t.hits", "{hit}", "Hits.", "a");

        Assert.Same(family.With("x"), family.With("x"));
        Assert.NotSame(family.With("x"), family.With("y"));
    }

    [Fact]
    public void With_WrongNumberOfLabels_Throws() =>
        Assert.Throws<ArgumentException>(() => _registry.Counter("t.hits", "{hit}", "Hits.", "a").With("x", "y"));

    [Fact]
    public void With_FullFamily_DropsCountsAndStaysBounded()
    {
        var family = _registry.Counter("t.hits", "{hit}", "Hits.", "a");
        for (var i = 0; i < 10; i++)
        {
            family.With($"v{i}").Inc();
        }

        var page = Page.Of(_registry);

        Assert.Equal(["1", "1", "1"], Values("t_hits_total"));
        Assert.Contains("konsul_metrics_series_dropped_total{metric=\"t.hits\"} 7\n", page, StringComparison.Ordinal);
        Assert.DoesNotContain("v5", page, StringComparison.Ordinal);
    }

    [Fact]
    public void Sweep_IdleSeries_LeavesThePageAndComesBackWithItsCount()
    {
        var family = _registry.Counter("t.hits", "{hit}", "Hits.", "a");
        var series = family.With("x");
        series.Inc(5);
        Page.Of(_registry);

        _time.Advance(TimeSpan.FromMinutes(16));
        var idle = Page.Of(_registry);
        series.Inc(1);
        var again = Page.Of(_registry);

        Assert.DoesNotContain("t_hits_total{", idle, StringComparison.Ordinal);
        Assert.Contains("t_hits_total{a=\"x\"} 6\n", again, StringComparison.Ordinal);
    }

    [Fact]
    public void With_ExpiredSeriesStillHeld_ReturnsTheSameObject()
    {
        var family = _registry.Counter("t.hits", "{hit}", "Hits.", "a");
        var series = family.With("x");
        series.Inc(5);
        Page.Of(_registry);
        _time.Advance(TimeSpan.FromMinutes(16));
        Page.Of(_registry);

        var resolved = family.With("x");

        Assert.Same(series, resolved);
        Assert.Equal(["5"], Values("t_hits_total"));
    }

    [Fact]
    public void Sweep_TouchedSeries_Stays()
    {
        var family = _registry.Counter("t.hits", "{hit}", "Hits.", "a");
        var series = family.With("x");
        for (var i = 0; i < 5; i++)
        {
            series.Inc(1);
            Page.Of(_registry);
            _time.Advance(TimeSpan.FromMinutes(10));
        }

        Assert.Contains("t_hits_total{a=\"x\"} 5\n", Page.Of(_registry), StringComparison.Ordinal);
    }

    [Fact]
    public void With_FullFamilyAfterIdleness_AdmitsNewSeries()
    {
        var family = _registry.Counter("t.hits", "{hit}", "Hits.", "a");
        family.With("a").Inc(1);
        family.With("b").Inc(1);
        family.With("c").Inc(1);
        Page.Of(_registry);
        _time.Advance(TimeSpan.FromMinutes(20));

        family.With("d").Inc(1);

        Assert.Contains("t_hits_total{a=\"d\"} 1\n", Page.Of(_registry), StringComparison.Ordinal);
    }

    [Fact]
    public void Sweep_Gauge_Stays()
    {
        _registry.Gauge("t.state", "", "State.", "a").With("x").Set(7);
        Page.Of(_registry);
        _time.Advance(TimeSpan.FromHours(5));

        Assert.Contains("t_state{a=\"x\"} 7\n", Page.Of(_registry), StringComparison.Ordinal);
    }

    [Fact]
    public void Remove_Series_LeavesThePage()
    {
        var family = _registry.Gauge("t.state", "", "State.", "a");
        family.With("x").Set(7);

        var removed = family.Remove("x");

        Assert.True(removed);
        Assert.False(family.Remove("x"));
        Assert.DoesNotContain("t_state", Page.Of(_registry), StringComparison.Ordinal);
    }

    [Fact]
    public void Counter_SameNameOtherShape_Throws()
    {
        _registry.Counter("t.hits", "{hit}", "Hits.", "a");

        Assert.Throws<InvalidOperationException>(() => _registry.Counter("t.hits", "{hit}", "Hits.", "b"));
        Assert.Throws<InvalidOperationException>(() => _registry.Counter("t_hits", "{hit}", "Hits.", "a"));
        Assert.Same(_registry.Counter("t.hits", "{hit}", "Hits.", "a"), _registry.Counter("t.hits", "{hit}", "Hits.", "a"));
    }

    [Theory]
    [InlineData("le")]
    [InlineData("bad name")]
    [InlineData("")]
    public void Counter_BadLabelName_Throws(string label) =>
        Assert.Throws<ArgumentException>(() => _registry.Counter("t.hits", "{hit}", "Hits.", label));

    [Fact]
    public void Inc_NegativeToCounter_IsRejected()
    {
        var counter = _registry.Counter("t.hits", "{hit}", "Hits.").With();
        counter.Inc(3);

        Assert.Throws<ArgumentOutOfRangeException>(() => counter.Inc(-2));

        Assert.Equal(3, counter.Value);
    }

    [Fact]
    public void Observe_NaN_IsIgnored()
    {
        var histogram = _registry.Histogram("t.time", "s", "Time.", [1]).With();

        histogram.Observe(double.NaN);
        histogram.Observe(1);

        Assert.Equal(["1", "1"], Values("t_time_seconds_bucket"));
        Assert.Equal(1, histogram.Sum);
    }

    [Fact]
    public void Set_AfterInc_Replaces()
    {
        var gauge = _registry.Gauge("t.active", "", "Active.").With();
        gauge.Inc(5);

        gauge.Set(2.5);
        gauge.Inc(-1);

        Assert.Equal(1.5, gauge.Value);
    }

    [Fact]
    public void ObservableGauge_CallbackThrows_LosesOnlyItself()
    {
        _registry.ObservableGauge("t.bad", "", "Bad.", () => throw new InvalidOperationException("boom"));
        using var good = _registry.ObservableGauge("t.good", "", "Good.", () => 4.5);

        var page = Page.Of(_registry);

        Assert.Contains("t_good 4.5\n", page, StringComparison.Ordinal);
        Assert.DoesNotContain("t_bad ", page, StringComparison.Ordinal);
        Assert.Contains("konsul_metrics_callback_failures_total{metric=\"t.bad\"} 1\n", page, StringComparison.Ordinal);
    }

    [Fact]
    public void ObservableGauge_Disposed_IsGone()
    {
        var registration = _registry.ObservableGauge("t.good", "", "Good.", ["k"], sink => sink.Observe(1, "v"));
        Assert.Contains("t_good{k=\"v\"} 1\n", Page.Of(_registry), StringComparison.Ordinal);

        registration.Dispose();

        Assert.DoesNotContain("t_good", Page.Of(_registry), StringComparison.Ordinal);
    }

    [Fact]
    public void Sweep_FullFamily_KeepsLeasedSeriesAndEvictsOthers()
    {
        var family = _registry.Histogram("t.time", "s", "Time.", [1], "a");
        var lease = new SeriesLease();
        var leased = family.Lease(lease, "leased");
        leased.Observe(1);
        for (var i = 0; i < 20; i++)
        {
            family.With($"v{i}").Observe(1);
            ExpireAll();
        }

        leased.Observe(1);

        Assert.Equal(["2"], Values("t_time_seconds_count"));
        Assert.InRange(family.LabelValues.Count(), 1, 3);
        GC.KeepAlive(lease);
    }

    [Fact]
    public void Sweep_LeaseCollected_EvictsTheSeries()
    {
        var family = _registry.Counter("t.hits", "{hit}", "Hits.", "a");
        LeaseAndForget(family).Inc();
        GC.Collect();
        Assert.Equal(["1"], Values("t_hits_total"));

        ExpireAll();

        Assert.Empty(family.LabelValues);
    }

    [Fact]
    public void Remove_LeasedCounter_ComesBackWhenWritten()
    {
        var family = _registry.Counter("t.hits", "{hit}", "Hits.", "a");
        var lease = new SeriesLease();
        var counter = family.Lease(lease, "x");
        counter.Inc();

        family.Remove("x");
        Assert.Empty(Values("t_hits_total"));
        counter.Inc();

        Assert.Equal(["2"], Values("t_hits_total"));
        GC.KeepAlive(lease);
    }

    [Fact]
    public void Remove_GaugeWrittenAfterwards_StaysAway()
    {
        var family = _registry.Gauge("t.active", "", "Active.", "a");
        var gauge = family.With("x");

        family.Remove("x");
        gauge.Dec();

        Assert.Empty(Values("t_active"));
    }

    [Fact]
    public void ObservableGauge_TooManySeries_IsCapped()
    {
        using var gauge = _registry.ObservableGauge(
            "t.up", "", "Up.", ["k"], sink => "abcde".ToList().ForEach(k => sink.Observe(1, $"{k}")));

        Assert.Contains("konsul_metrics_series_dropped_total{metric=\"t.up\"} 2\n", Page.Of(_registry), StringComparison.Ordinal);
        Assert.Equal(["1", "1", "1"], Values("t_up"));
    }

    [Fact]
    public void Read_Series_HaveDottedNamesAndValues()
    {
        _registry.Counter("t.hits", "{hit}", "Hits.", "a").With("x").Inc(5);
        _registry.Histogram("t.time", "s", "Time.").With().Observe(0.25, 2);
        using var gauge = _registry.ObservableGauge("t.state", "", "State.", () => 2.5);

        var readings = _registry.Read().Where(r => r.Name.StartsWith("t.", StringComparison.Ordinal)).ToList();

        Assert.Equal(
            [("t.hits", MetricKind.Counter, 5, 1), ("t.state", MetricKind.Gauge, 2.5, 1), ("t.time", MetricKind.Histogram, 0.5, 2)],
            readings.Select(r => (r.Name, r.Kind, r.Value, r.Count)));
        Assert.Equal(new("a", "x"), Assert.Single(readings[0].Labels));
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static Counter.Child LeaseAndForget(CounterFamily family) => family.Lease(new SeriesLease(), "x");

    private void ExpireAll()
    {
        Page.Of(_registry);
        _time.Advance(TimeSpan.FromMinutes(16));
        Page.Of(_registry);
    }

    private string[] Values(string name) =>
        [.. Page.Of(_registry).Split('\n').Where(line => line.StartsWith(name, StringComparison.Ordinal)).Select(l => l.Split(' ')[^1])];
}
