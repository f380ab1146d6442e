using System.Collections.Immutable;
using System.Text.Json;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Headers;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Sidecar.Admin;
using Konsul.Mesh.Wire.Streaming;

namespace Konsul.Mesh.Proxy.Tests.Admin;

public sealed class ConfigDumpRedactionTests
{
    [Fact]
    public void Create_RoutesWithCredentials_MasksThem()
    {
        var rule = new RouteRule
        {
            Match = new ServiceRouteHttpMatch { Header = [new HeaderMatch { Name = "X-Api-Key", Exact = "s3cret" }] },
            Response = new ServiceRouteResponse
            {
                StatusCode = 200,
                Headers = ImmutableSortedDictionary<string, string>.Empty.Add("Set-Cookie", "s3cret").Add("X-Env", "staging"),
            },
        };
        var snapshot = ProxySnapshot.Empty with { RouteTables = ProxySnapshot.Empty.RouteTables.Add("api", new RouteTable("api", [rule])) };

        var page = ConfigDump.Create(snapshot, new DiscoveryState { LastError = "https://u:s3cret@idp is invalid" });
        var dump = JsonSerializer.Serialize(page, AdminJson.Pages.ConfigDumpPage);

        Assert.DoesNotContain("s3cret", dump, StringComparison.Ordinal);
        Assert.Contains("X-Api-Key", dump, StringComparison.Ordinal);
        Assert.Contains("staging", dump, StringComparison.Ordinal);
    }
}
