using System.Net;
using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Diagnostics;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Diagnostics;

/// <summary>The faults that real programs on one machine cannot have: other clocks, other versions and old certificates.</summary>
public sealed class CheckTests(AclServer acl) : IClassFixture<AclServer>
{
    private const string Sidecar = "api-sidecar-proxy";

    [Theory]
    [InlineData(4, "")]
    [InlineData(-7, "Warning 7s behind")]
    [InlineData(90, "Error 1m30s ahead of")]
    public async Task Clocks_Skew_IsGradedForServersAndProxies(int seconds, string expected)
    {
        var facts = await FactsAsync(skew: TimeSpan.FromSeconds(seconds));

        Assert.All(
            [new ClusterChecks(facts).Clocks(), Services(facts).Clocks()],
            found => Assert.Matches($"^{expected.Replace(" ", " .*", StringComparison.Ordinal)}", Text(found, isEmpty: expected == "")));
    }

    [Theory]
    [InlineData(120, "")]
    [InlineData(10, "Warning The certificate of api-sidecar-proxy .* expires in 10m")]
    [InlineData(-1, "Error .* has expired")]
    public async Task Certificates_NotRenewed_AreReported(int minutesLeft, string expected)
    {
        var facts = await FactsAsync(left: TimeSpan.FromMinutes(minutesLeft));

        Assert.Matches($"^{expected}", Text(Services(facts).Certificates(TimeSpan.FromHours(72)), isEmpty: expected == ""));
    }

    [Theory]
    [InlineData(1, "")]
    [InlineData(9, "Warning The active CA certificate expires")]
    [InlineData(11, "Error The active CA certificate expired")]
    public async Task Authority_RootNotRotated_IsReported(int years, string expected)
    {
        var facts = await FactsAsync(later: TimeSpan.FromDays(365 * years));

        Assert.Matches($"^{expected}", Text(new ClusterChecks(facts).Authority(new CaSettings()), isEmpty: expected == ""));
    }

    [Fact]
    public async Task Certificates_FileThatAGatewayRejected_IsAWarning()
    {
        var facts = await FactsAsync(left: TimeSpan.FromDays(1), fileErrors: ["shop.pem has expired."]);

        Assert.Matches("^Warning .*shop.pem has expired", Text(Services(facts).Certificates(TimeSpan.FromHours(72))));
    }

    [Fact]
    public async Task Memory_ThatAProxyLacks_IsAnError()
    {
        var shortage = new MemoryShortageStatus { LimitBytes = 64 << 20, Dropped = 3 };
        var expected = "Error api-sidecar-proxy .* is short of memory at its limit of 64 MiB.* refused or reset 3 requests";

        Assert.Matches($"^{expected}", Text(Services(await FactsAsync(shortage: shortage)).Memory()));
        Assert.Empty(Services(await FactsAsync()).Memory());
    }

    [Fact]
    public async Task Proxy_OlderAndNotAcknowledging_IsReportedAsBoth()
    {
        var checks = Services(await FactsAsync(stream: new StreamStatus { Version = "0.0.9", Sent = 5, Responded = 4 }));

        Assert.Matches("^Warning .* runs 0.0.9, and this server runs 1.0.0", Text(checks.Versions("1.0.0")));
        Assert.Matches("^Warning .* has not acknowledged", Text(checks.InSync()));
        Assert.Empty(checks.Versions("0.0.9").Concat(checks.Connected()));
    }

    [Theory]
    [InlineData("destination=api", "Missing source")]
    [InlineData("source=a%20b&destination=api", "Invalid source")]
    [InlineData("source=web&destination=api&path=orders", "must start with /")]
    [InlineData("source=web&destination=api&method=G%0aT", "must be an HTTP method")]
    [InlineData("source=web&destination=api&header=x", "must be NAME:VALUE")]
    [InlineData("source=web&destination=api&jwt=unknown", "Invalid jwt")]
    public async Task Explain_BadParameter_NamesIt(string query, string cause)
    {
        var reply = await acl.AsAsync(AclServer.Root, "GET", $"/v1/mesh/explain?{query}");

        Assert.Equal(HttpStatusCode.BadRequest, reply.Status);
        Assert.Contains(cause, reply.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Write_MisspelledName_WarnsOnlyThoseWhoMayReadTheRealOne()
    {
        await FactsAsync();
        var token = await acl.TokenAsync("""service "apii" { policy = "write" }""");
        const string Entry = """{"Kind":"service-defaults","Name":"apii"}""";

        var (root, limited) =
            (await acl.AsAsync(AclServer.Root, "PUT", "/v1/config", Entry), await acl.AsAsync(token, "PUT", "/v1/config", Entry));

        Assert.Equal("apii is not a registered service; did you mean api?", root.Headers["X-Konsul-Warning"]);
        Assert.Equal((HttpStatusCode.OK, false), (limited.Status, limited.Headers.ContainsKey("X-Konsul-Warning")));
    }

    [Fact]
    public async Task Write_SettingWithoutEffect_IsNamedInTheResponseAndByCheck()
    {
        const string Entry = """{"Kind":"proxy-defaults","AccessLogs":{"Type":"stderr"}}""";

        var write = await acl.AsAsync(AclServer.Root, "PUT", "/v1/config", Entry);
        var check = await acl.AsAsync(AclServer.Root, "GET", "/v1/mesh/check");

        Assert.All(
            [write.Headers["X-Konsul-Warning"], check.Text],
            text => Assert.Contains("AccessLogs.Type has no effect: AccessLogs.Enabled is not set", text, StringComparison.Ordinal));
    }

    private static ServiceChecks Services(MeshFacts facts) => new(facts, service => service == "api");

    private static string Text(IEnumerable<Finding> findings, bool isEmpty = false)
    {
        var lines = findings.Select(f => $"{f.Status} {f.Message}").ToList();
        Assert.Equal(isEmpty ? 0 : 1, lines.Count);
        return string.Concat(lines);
    }

    private async Task<MeshFacts> FactsAsync(
        TimeSpan skew = default, TimeSpan left = default, TimeSpan later = default, StreamStatus? stream = null,
        string[]? fileErrors = null, MemoryShortageStatus? shortage = null)
    {
        await acl.AsAsync(
            AclServer.Root, "PUT", "/v1/agent/service/register", """{"Name":"api","Port":80,"Connect":{"SidecarService":{}}}""");
        var (view, now) = (acl.Server.Server.Store.View, DateTimeOffset.UtcNow + later);
        var node = view.Catalog.ConnectInstances("api").Single().Node;
        stream = new StreamStatus(stream ?? new()) { Node = node, ProxyId = Sidecar };
        ServerReport[] servers =
        [
            new(node, new ServerStatus { CertificateExpiryMs = 1, Streams = { stream } }, default),
            new("other", new ServerStatus { CertificateExpiryMs = 1 }, skew),
        ];
        var status = ReportValidator.Limit(new ProxyStatus
        {
            CertificateExpiryMs = (now + left).ToUnixTimeMilliseconds(),
            CertificateErrors = { fileErrors ?? [] },
            MemoryShortage = shortage,
        });
        return new MeshFacts(
            view, new UpstreamResolver(view, new DiscoveryOptions { Datacenter = "dc1", NodeName = node }), servers,
            new OneReport(new ReportingProxy(Sidecar, node, "api", status, skew, now, IsReporting: true)),
            new AclFilter(FixedAuthorizer.AllowAll))
        {
            Datacenter = "dc1",
            Now = now,
            ReportOfRollout = _ => throw new InvalidOperationException("This mesh has no rollouts."),
        };
    }

    private sealed class OneReport(ReportingProxy proxy) : IProxyReports
    {
        public IReadOnlyList<ReportingProxy> ProxiesOn(string node) => proxy.Node == node ? [proxy] : [];

        public IReadOnlyList<ReportingProxy> ProxiesOf(string service) => proxy.Service == service ? [proxy] : [];

        public IReadOnlyList<ReportingProxy> ProxiesThatAvoid() => [];

        public TimeSpan? TimeWithoutFirstReport(string node, string id) => null;
    }
}
