using System.Net;
using System.Text.RegularExpressions;
using Konsul.Mesh.Server.Tests.Functional;

namespace Konsul.Mesh.Server.Tests.Features.Ca;

public sealed class SecondaryDuringRotationTests
{
    private const string Forwarded = "/v1/catalog/services?dc=dc1";

    [Fact]
    public async Task OpenConnection_AfterThePrimaryPublishesARoot_IsStillAServers()
    {
        await using var primary = await TestServer.StartAsync();
        await using var secondary = await TestServer.StartAsync(change: s => TwoDatacenters.SecondaryOf(primary, s));
        await secondary.UntilAsync(Forwarded, reply => reply.Status == HttpStatusCode.OK);

        await primary.MustPutAsync("/v1/connect/ca/rotation");

        await secondary.UntilAsync("/v1/connect/ca/roots", reply => reply.Json.GetProperty("Roots").GetArrayLength() == 3);
        var page = await primary.UntilAsync("/metrics", reply => Regex.IsMatch(reply.Text, "konsul_http_requests_total.*/v1/internal/"));
        var metrics = page.Text.Split('\n');
        var requests = metrics.Where(line => line.StartsWith("konsul_http_requests_total", StringComparison.Ordinal)).ToList();
        Assert.Contains(requests, line => line.Contains("/v1/internal/", StringComparison.Ordinal));
        Assert.DoesNotContain(requests, line => line.Contains("status=\"403\"", StringComparison.Ordinal));
    }
}
