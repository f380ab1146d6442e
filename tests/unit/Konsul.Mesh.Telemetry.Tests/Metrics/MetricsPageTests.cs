using System.Diagnostics;
using System.Text;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;
using Prometheus;

namespace Konsul.Mesh.Telemetry.Tests.Metrics;

public sealed class MetricsPageTests : IDisposable
{
    private readonly MetricRegistry _registry = new(new ManualTimeProvider());

    public void Dispose() => _registry.Dispose();

    [Theory]
    [InlineData("konsul.mesh.requests", "{request}", MetricKind.Counter, "konsul_mesh_requests_total")]
    [InlineData("konsul.mesh.tcp.sent", "By", MetricKind.Counter, "konsul_mesh_tcp_sent_bytes_total")]
    [InlineData("konsul.mesh.request.duration", "s", MetricKind.Histogram, "konsul_mesh_request_duration_seconds")]
    [InlineData("a.seconds", "s", MetricKind.Gauge, "a_seconds")]
    [InlineData("a.fill", "1", MetricKind.Gauge, "a_fill_ratio")]
    [InlineData("a.calls.total", "1", MetricKind.Counter, "a_calls_total")]
    [InlineData("dotnet.thread_pool.thread.count", "{thread}", MetricKind.Gauge, "dotnet_thread_pool_thread_current")]
    [InlineData("9.lives", "", MetricKind.Gauge, "_9_lives")]
    public void Of_OtelName_FollowsTheRules(string name, string unit, MetricKind kind, string expected) =>
        Assert.Equal(expected, PrometheusName.Of(name, unit, kind));

    [Fact]
    public void Write_Text_IsAsSpecified()
    {
        _registry.Counter("t.hits", "{hit}", "Hits \\ and\nmore.", "who").With("a\"b\\c\nd").Inc(3);
        var histogram = _registry.Histogram("t.size", "By", "Sizes.", [1, 2.5]).With();
        histogram.Observe(1);
        histogram.Observe(2);
        histogram.Observe(99);

        var page = Page.Of(_registry);

        Assert.Contains(
            "# HELP t_hits_total Hits \\\\ and\\nmore.\n# TYPE t_hits_total counter\nt_hits_total{who=\"a\\\"b\\\\c\\nd\"} 3\n",
            page,
            StringComparison.Ordinal);
        Assert.Contains(
            """
            # HELP t_size_bytes Sizes.
            # TYPE t_size_bytes histogram
            t_size_bytes_sum 102
            t_size_bytes_count 3
            t_size_bytes_bucket{le="1"} 1
            t_size_bytes_bucket{le="2.5"} 2
            t_size_bytes_bucket{le="+Inf"} 3

            """,
            page,
            StringComparison.Ordinal);
        Assert.DoesNotContain("# UNIT", page, StringComparison.Ordinal);
        Assert.DoesNotContain("# EOF", page, StringComparison.Ordinal);
    }

    [Fact]
    public void Write_OpenMetrics_IsAsSpecified()
    {
        _registry.Counter("t.sent", "By", "Sent.").With().Inc(3);
        _registry.Histogram("t.size", "By", "Sizes.", [1, 2.5]).With().Observe(1);

        var page = Page.Of(_registry, ExpositionFormat.OpenMetricsText);

        Assert.Contains(
            "# HELP t_sent_bytes Sent.\n# TYPE t_sent_bytes counter\n# UNIT t_sent_bytes bytes\nt_sent_bytes_total 3.0\n",
            page,
            StringComparison.Ordinal);
        Assert.Contains("t_size_bytes_bucket{le=\"1.0\"} 1\n", page, StringComparison.Ordinal);
        Assert.EndsWith("# EOF\n", page, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0.000005, "5e-06", "5e-06")]
    [InlineData(0.00025, "0.00025", "0.00025")]
    [InlineData(67108864, "67108864", "67108864.0")]
    public void Write_BucketBound_KeepsItsSpelling(double bound, string text, string openMetrics)
    {
        _registry.Histogram("t.size", "", "Sizes.", [bound]).With();

        Assert.Contains($"{{le=\"{text}\"}} 0\n", Page.Of(_registry), StringComparison.Ordinal);
        Assert.Contains($"{{le=\"{openMetrics}\"}} 0\n", Page.Of(_registry, ExpositionFormat.OpenMetricsText), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(ExpositionFormat.PrometheusText, "t_used 1\n")]
    [InlineData(ExpositionFormat.OpenMetricsText, "t_used 1.0\n# EOF\n")]
    public void Write_FamilyWithoutSeries_IsOmitted(ExpositionFormat format, string end)
    {
        _registry.Counter("t.empty.first", "", "Empty.", "a");
        _registry.Gauge("t.used", "", "Used.").With().Set(1);
        _registry.Histogram("t.empty.last", "s", "Empty.");

        var page = Page.Of(_registry, format);

        Assert.DoesNotContain("t_empty", page, StringComparison.Ordinal);
        Assert.EndsWith(end, page, StringComparison.Ordinal);
    }

    [Fact]
    public async Task WriteAsync_LargePage_IsWrittenWholeInSmallPieces()
    {
        var family = _registry.Histogram("t.time", "s", "Time.", default, "name");
        Enumerable.Range(0, 1500).ToList().ForEach(i => family.With($"größe-{i}").Observe(i));
        using var output = new RecordingStream();

        await MetricsPage.WriteAsync(_registry, ExpositionFormat.PrometheusText, output, CancellationToken.None);

        var lines = Encoding.UTF8.GetString(output.ToArray()).Split('\n');
        var counts = lines.Where(line => line.StartsWith("t_time_seconds_count", StringComparison.Ordinal));
        Assert.Equal(Enumerable.Range(0, 1500).Select(i => $"t_time_seconds_count{{name=\"größe-{i}\"}} 1").Order(), counts.Order());
        Assert.InRange(output.Length, 1_000_000, long.MaxValue);
        Assert.InRange(output.LargestWrite, 1, 64 * 1024);
    }

    [Fact]
    public void Write_AnyRegistry_HasBuildAndProcess()
    {
        var page = Page.Of(_registry);

        Assert.Matches("konsul_build_info\\{version=\"[0-9.]+\"\\} 1\n", page);
        Assert.Matches("process_resident_memory_bytes [1-9]", page);
        Assert.Matches("process_start_time_seconds [1-9]", page);
        Assert.DoesNotContain("prometheus_net", page, StringComparison.Ordinal);
        Assert.Matches("process_cpu_seconds_total [0-9]", page);
    }

    [Theory]
    [InlineData(null, ExpositionFormat.PrometheusText)]
    [InlineData("*/*", ExpositionFormat.PrometheusText)]
    [InlineData("application/openmetrics-text;version=1.0.0,text/plain;version=0.0.4;q=0.5", ExpositionFormat.OpenMetricsText)]
    [InlineData("application/openmetrics-text; version=\"1.0.0\"", ExpositionFormat.OpenMetricsText)]
    [InlineData("application/openmetrics-text;version=2.0.0", ExpositionFormat.PrometheusText)]
    [InlineData("application/openmetrics-text;q=0.1,text/plain", ExpositionFormat.PrometheusText)]
    [InlineData("application/openmetrics-text;q=0", ExpositionFormat.PrometheusText)]
    [InlineData(";;;=,,\"", ExpositionFormat.PrometheusText)]
    public void Negotiate_Accept_Chooses(string? accept, ExpositionFormat expected) =>
        Assert.Equal(expected, MetricsPage.Negotiate(accept));

    [Fact]
    public async Task Write_EveryFamily_SatisfiesPromtool()
    {
        const string Promtool = "/usr/bin/promtool";
        Assert.SkipUnless(File.Exists(Promtool), "promtool (Debian package prometheus) is not installed");
        EveryFamily.Fill(_registry);
        _registry.IncludeMeters("System.Runtime");

        var page = Page.Of(_registry);

        using var promtool = Process.Start(new ProcessStartInfo(Promtool, ["check", "metrics"])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        await promtool.StandardInput.WriteAsync(page);
        promtool.StandardInput.Close();
        var complaints = await promtool.StandardOutput.ReadToEndAsync() + await promtool.StandardError.ReadToEndAsync();
        await promtool.WaitForExitAsync();

        Assert.True(promtool.ExitCode == 0 && complaints.Length == 0, complaints);
        Assert.Contains("dotnet_gc_", page, StringComparison.Ordinal);
    }

    private sealed class RecordingStream : MemoryStream
    {
        public int LargestWrite { get; private set; }

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            LargestWrite = Math.Max(LargestWrite, buffer.Length);
            return base.WriteAsync(buffer, cancellationToken);
        }
    }
}
