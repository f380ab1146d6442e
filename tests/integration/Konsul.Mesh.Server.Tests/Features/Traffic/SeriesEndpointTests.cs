using System.Net;
using System.Text.Json;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Traffic;

/// <summary>web and another tenant's edge call two subsets of api. All calls from web to a peer's service fail.</summary>
public sealed class SeriesEndpointTests : IClassFixture<AclServer>
{
    private readonly AclServer _acl;

    public SeriesEndpointTests(AclServer acl)
    {
        _acl = acl;
        var store = acl.Server.Server.Traffic;
        store.Report("api", 1, new EdgeReport(Reports.Received("web", "api", 90)) { Errors = 2 }, Reports.Received("other/edge", "api", 5));
        store.Report(
            "web", 1,
            new(Reports.Sent("web", "api", 80)) { Subset = "v1" },
            new(Reports.Sent("web", "api", 10)) { Subset = "v2", Errors = 2 },
            new(Reports.Sent("web", "ledger@east", 10)) { Errors = 10 });
        store.Report("other/edge", 1, new EdgeReport(Reports.Sent("other/edge", "api", 5)) { Subset = "v2", Errors = 5 });
    }

    [Theory]
    [InlineData("ns=*", 105, 12)]
    [InlineData("ns=other", 5, 5)]
    [InlineData("to=api", 95, 2)]
    [InlineData("to=api&subset=v1", 80, 0)]
    [InlineData("to=api&subset=v2", 15, 7)]
    [InlineData("to=api&subset=v2&from=web", 10, 2)]
    [InlineData("to=api&subset=v3", 0, 0)]
    public async Task Total_CountsTheSameCallsAsThePoints(string query, int requests, int errors)
    {
        var series = await GetAsync(AclServer.Root, query);
        var points = series.GetProperty("Points").EnumerateArray().Select(point => point.GetProperty("Stats"))
            .Where(stats => stats.ValueKind != JsonValueKind.Null).ToList();

        Assert.Equal((requests, errors), Counts(series.GetProperty("Total")));

        // The points end with the earliest report, which cuts off a little of the others, and each point is rounded.
        Assert.InRange(points.Sum(stats => Counts(stats).Requests), requests / 2, requests + 1);
        Assert.InRange(points.Sum(stats => Counts(stats).Errors), errors / 2, errors + 1);
    }

    [Fact]
    public async Task Subset_LeavesOutCallersThatTheTokenMayNotRead()
    {
        var token = await _acl.TokenAsync("""service_prefix "" { policy = "read" }""");

        var series = await GetAsync(token, "to=api&subset=v2");

        Assert.Equal(("v2", (10, 2)), (series.Text("Subset"), Counts(series.GetProperty("Total"))));
    }

    [Theory]
    [InlineData("subset=v2", "needs the parameter to")]
    [InlineData("to=api&subset=a%20b", "Invalid subset")]
    public async Task Subset_BadRequest_NamesTheCause(string query, string cause)
    {
        var reply = await _acl.AsAsync(AclServer.Root, "GET", $"/v1/mesh/traffic/series?{query}");

        Assert.Equal(HttpStatusCode.BadRequest, reply.Status);
        Assert.Contains(cause, reply.Text, StringComparison.Ordinal);
    }

    private static (int Requests, int Errors) Counts(JsonElement stats) =>
        (stats.GetProperty("Requests").GetInt32(), stats.GetProperty("Errors").GetInt32());

    private async Task<JsonElement> GetAsync(string token, string query) =>
        (await _acl.AsAsync(token, "GET", $"/v1/mesh/traffic/series?{query}&window=1h")).Json;
}
