using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.Wire.V1;
using static Konsul.Mesh.Server.Tests.Features.Traffic.Reports;

namespace Konsul.Mesh.Server.Tests.Features.Traffic;

/// <summary>
/// The proxyless pod web calls two Kubernetes Services: orders selects the sidecar of backend, and billing the proxyless pod ledger.
/// </summary>
public sealed class ProxylessPodTests(AclServer acl) : IClassFixture<AclServer>, IAsyncLifetime
{
    public async ValueTask InitializeAsync()
    {
        await RegisterAsync("web", "web", "agent");
        await RegisterAsync("backend", "backend");
        await RegisterAsync("backend", "orders");
        await RegisterAsync("ledger", "ledger", "agent");
        await RegisterAsync("ledger", "billing", "app");
        Report(
            "web", new EdgeReport(Sent("web", "orders", 8)) { Errors = 8, CountedBy = CountedBy.LibraryAndDestination },
            new EdgeReport(Sent("web", "billing", 3)) { Errors = 2, CountedBy = CountedBy.Library });
        Report("backend", new EdgeReport(Received("web", "backend", 8)) { Errors = 1, ClientErrors = 7 });
        Report("ledger");
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    [Theory]
    [InlineData("from=web", "backend 1/8, billing 2/3")]
    [InlineData("to=orders", "orders 1/8")]
    [InlineData("to=backend", "backend 1/8")]
    public async Task Edges_EndsReportDifferentNames_CountEachCallOnceAsTheSidecarSawIt(string query, string expected)
    {
        var edges = (await acl.MustAsync("GET", $"/v1/mesh/traffic/edges?window=1h&{query}")).Json.GetProperty("Edges");

        var rows =
            from edge in edges.EnumerateArray()
            let stats = edge.GetProperty("Stats")
            select $"{edge.Text("Destination")} {stats.GetProperty("Errors")}/{stats.GetProperty("Requests")}";
        Assert.Equal(expected, string.Join(", ", rows));
    }

    [Theory]
    [InlineData("GET", "/v1/mesh/traffic/services?service=billing", null)]
    [InlineData("GET", "/v1/mesh/intentions/suggest?destination=ledger", null)]
    [InlineData("POST", "/v1/mesh/intentions/rehearse",
        """{"Entries":[{"Kind":"service-intentions","Name":"ledger","Sources":[{"Name":"web","Action":"deny"}]}]}""")]
    public async Task Window_AgentOfAServerReports_StillHasAGapForItsIdentity(string method, string path, string? body)
    {
        var gaps = (await acl.MustAsync(method, path, body)).Json.GetProperty("Window").GetProperty("Gaps").EnumerateArray();

        Assert.Equal("ledger", Assert.Single(gaps, gap => gap.Text("Kind") == "proxyless").Text("Subject"));
    }

    private Task RegisterAsync(string identity, string name, string role = "")
    {
        var alias = name == identity ? "" : $", \"konsul-identity\": \"{identity}\"";
        return acl.MustAsync("PUT", "/v1/catalog/register", $$"""
            {"Node": "{{identity}}.default", "Address": "192.0.2.1", "NodeMeta": {"konsul-pod-namespace": "default"},
             "Service": {"Service": "{{name}}-sidecar-proxy", "Kind": "connect-proxy", "Port": 20000,
                         "Meta": {"konsul-proxyless": "{{role}}" {{alias}} },
                         "Proxy": {"DestinationServiceName": "{{name}}", "LocalServicePort": 8080} } }
            """);
    }

    private void Report(string identity, params EdgeReport[] edges)
    {
        var interval = new TrafficInterval { Run = 1, Sequence = 1, DurationMs = 5000, Edges = { edges } };
        var report = new ProxyReport { Intervals = { interval } };
        acl.Server.Server.Traffic.Record($"{identity}.default", $"{identity}-sidecar-proxy", identity, report);
    }
}
