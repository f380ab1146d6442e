using System.Globalization;
using System.Net;
using Konsul.Mesh.Server.Features.Federation;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Monitoring;

public sealed class DatacenterStateMetricsTests
{
    private const string Root = "2a5f1f0a-6c43-4d0e-9b7e-6f6a7f7e8d11";
    private const string Instances = "konsul_service_instances";
    private const string Lag = """konsul_cluster_replication_lag_seconds{dc="dc2",primary="dc1"}""";

    [Fact]
    public async Task Registrations_ByEveryRoute_AreCountedWithoutSidecarsAndFailures()
    {
        await using var server = await TestServer.StartAsync();
        var before = await SumAsync(server, "konsul_agent_registrations_total");

        await server.MustPutAsync("/v1/agent/service/register", """{"Name":"web","Port":80,"Connect":{"SidecarService":{}}}""");
        await server.MustPutAsync("/v1/agent/service/register?ns=prod", """{"Name":"web","Port":80,"Check":{"TTL":"1h"}}""");
        await server.MustPutAsync("/v1/catalog/register", """{"Node":"n","Address":"10.0.0.1","Service":{"Service":"web"}}""");
        await server.MustPutAsync("/v1/txn", """[{"Service":{"Verb":"set","Node":"n","Service":{"ID":"db","Service":"db"}}}]""");
        var lost = await server.PutAsync("/v1/txn", """[{"Service":{"Verb":"cas","Node":"n","Service":{"ID":"db","Service":"db"}}}]""");

        Assert.Equal(HttpStatusCode.Conflict, lost.Status);
        Assert.Equal(before + 4, await SumAsync(server, """konsul_agent_registrations_total{datacenter="dc1"}"""));
        Assert.Equal(
            [
                """{service_name="web",service_namespace="default",status="passing"} 2""",
                """{service_name="web",service_namespace="prod",status="critical"} 1""",
                """{service_name="web",service_namespace="prod",status="passing"} 0""",
            ],
            (await SeriesAsync(server, Instances + """{service_name="web""")).Select(line => line[Instances.Length..]));
    }

    [Fact]
    public async Task Instances_BeyondTheSeriesCap_StillAddUp()
    {
        await using var server = await TestServer.StartAsync();
        await server.MustPutAsync("/v1/catalog/register", """{"Node":"n","Address":"10.0.0.1"}""");
        var before = await SumAsync(server, Instances);

        foreach (var chunk in Enumerable.Range(0, 2048).Chunk(64))
        {
            var ops = chunk.Select(i => $$"""{"Service":{"Verb":"set","Node":"n","Service":{"ID":"s{{i}}","Service":"s{{i}}"} } }""");
            await server.MustPutAsync("/v1/txn", $"[{string.Join(',', ops)}]");
        }

        Assert.Equal(before + 2048, await SumAsync(server, Instances));
        Assert.Empty(await SeriesAsync(server, "konsul_metrics_series_dropped_total"));
    }

    [Fact]
    public async Task Instances_WithAcls_NameOnlyWhatTheAnonymousTokenReads()
    {
        await using var server = await TestServer.StartAsync(change: s => s with { ManagementToken = Root });
        await server.MustPutAsync($"/v1/agent/service/register?token={Root}", """{"Name":"payroll"}""");
        await server.MustPutAsync($"/v1/agent/service/register?token={Root}", """{"Name":"shop"}""");
        Assert.Contains("service_name=\"\"", Assert.Single(await SeriesAsync(server, Instances)), StringComparison.Ordinal);
        var total = await SumAsync(server, Instances);

        await server.MustPutAsync($"/v1/acl/policy?token={Root}", """{"Name":"shop","Rules":"service \"shop\" { policy = \"read\" }"}""");
        await server.MustPutAsync($"/v1/acl/token/00000000-0000-0000-0000-000000000002?token={Root}", """{"Policies":[{"Name":"shop"}]}""");

        Assert.Equal(1, await SumAsync(server, Instances + "{service_name=\"shop\""));
        Assert.Equal(total, await SumAsync(server, Instances));
        Assert.DoesNotContain("payroll", (await server.GetAsync("/metrics")).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Lag_OfASecondary_IsZeroUntilThePrimaryStops()
    {
        var primary = await TestServer.StartAsync();
        await using var secondary = await TestServer.StartAsync(change: s => TwoDatacenters.SecondaryOf(primary, s));
        await using (primary)
        {
            await secondary.UntilAsync("/metrics", r => r.Text.Contains($"{Lag} 0\n", StringComparison.Ordinal));
            Assert.Empty(await SeriesAsync(primary, "konsul_cluster_replication_lag_seconds"));
        }

        await Eventually.HoldsAsync("the lag grows", async () => await SumAsync(secondary, Lag) > 0.2);
    }

    [Fact]
    public void Lag_ThroughChangesAndFailures_CountsFromWhenItWasLastCurrent()
    {
        var time = new ManualTimeProvider();
        var lag = new ReplicationLag(time, overdue: TimeSpan.FromSeconds(13));
        double? After(int seconds, params Action[] steps)
        {
            Array.ForEach(steps, step => step());
            time.Advance(TimeSpan.FromSeconds(seconds));
            return lag.Value?.TotalSeconds;
        }

        Assert.Null(After(1));
        Assert.Equal(2, After(2, lag.Start));
        Assert.Equal(0, After(10, lag.Received, lag.Applied, lag.Start));

        // A change takes a second to fail, and the retry does not reset the clock.
        Assert.Equal(1, After(1, lag.Received));
        Assert.Equal(3, After(2, lag.Failed, lag.Start, lag.Received));
        Assert.Equal(0, After(1, lag.Applied));

        // The primary holds the query open and never responds.
        Assert.Equal(23, After(20));
        Assert.Null(After(1, lag.Stop));
    }

    private static async Task<string[]> SeriesAsync(TestServer server, string prefix) =>
        [.. (await server.GetAsync("/metrics")).Text.Split('\n').Where(line => line.StartsWith(prefix, StringComparison.Ordinal)).Order()];

    private static async Task<double> SumAsync(TestServer server, string prefix) =>
        (await SeriesAsync(server, prefix)).Sum(line => double.Parse(line[line.LastIndexOf(' ')..], CultureInfo.InvariantCulture));
}
