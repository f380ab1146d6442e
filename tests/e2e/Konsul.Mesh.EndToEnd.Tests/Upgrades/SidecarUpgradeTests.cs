using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using Konsul.Mesh.Releases;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.EndToEnd.Tests.Upgrades;

/// <summary>Sidecars of the previous release and of the current build in one mesh.</summary>
public sealed class SidecarUpgradeTests
{
    [Theory]
    [InlineData("previous")]
    [InlineData("current")]
    public async Task OldAndNewSidecars_CallEachOtherAndExposeTheSameMetrics(string server)
    {
        await using var cluster = await PreviousRelease.StartServersAsync(1);
        if (server == "current")
        {
            Assert.Equal(0, await cluster.StopAsync(0));
            await cluster.StartAgainAsync(0);
        }

        using var api = new AdminClient(cluster, 0);
        await SampleSidecar.SetProtocolAsync(api, "tcp");
        await using var mesh = new MixedSidecars(cluster.GrpcAddress(0));
        await mesh.StartAsync(api);
        foreach (var caller in MixedSidecars.Services)
        {
            await Eventually.HoldsAsync($"{caller} reaches its peer over TCP", async () =>
                (await mesh.CallOverTcpAsync(caller)).EndsWith(MixedSidecars.PeerOf(caller), StringComparison.Ordinal));
        }

        await SampleSidecar.SetProtocolAsync(api, "http");
        await mesh.AssertCallsFollowIntentionsAsync(api);
        using var jwt = new TestJwt();
        await WritePoliciesAsync(api, jwt);
        foreach (var caller in MixedSidecars.Services)
            await AssertPoliciesAsync(mesh, caller, jwt);

        var released = MetricNames.Parse(await mesh["old"].Admin.GetStringAsync("/metrics"));
        await MetricNames.AssertExposedAsync(released, () => mesh["new"].Admin.GetStringAsync("/metrics"));
        if (server == "current")
            await AssertNamespacesAreSafeAsync(api, mesh);
    }

    [Fact]
    public async Task Cache_OfThePreviousRelease_ServesWithoutAServer()
    {
        await using var cluster = await PreviousRelease.StartServersAsync(1);
        using var api = new AdminClient(cluster, 0);
        using var jwt = new TestJwt();
        await SampleSidecar.SetProtocolAsync(api, "http");
        await using var mesh = new MixedSidecars(cluster.GrpcAddress(0));
        await mesh.StartAsync(api);
        await WritePoliciesAsync(api, jwt);
        foreach (var caller in MixedSidecars.Services)
            await AssertPoliciesAsync(mesh, caller, jwt);
        await SampleSidecar.WaitUntilCachedAsync(api, "old", mesh.CacheOf("old"));
        await cluster.KillAsync(0);
        var dump = await SampleSidecar.DumpForRestartAsync(mesh["old"].Admin);

        await mesh.UpgradeAsync("old");

        ApiDump.AssertContains(dump, await SampleSidecar.DumpAsync(mesh["old"].Admin));
        foreach (var caller in MixedSidecars.Services)
            await AssertPoliciesAsync(mesh, caller, jwt);
    }

    private static async Task WritePoliciesAsync(AdminClient api, TestJwt jwt)
    {
        foreach (var service in MixedSidecars.Services)
            await SampleSidecar.WritePoliciesAsync(api, jwt, service, MixedSidecars.PeerOf(service));
    }

    private static async Task AssertPoliciesAsync(MixedSidecars mesh, string caller, TestJwt jwt)
    {
        foreach (var (path, status) in SampleSidecar.Calls(jwt))
            await mesh.UntilAsync(caller, status, path);
    }

    /// <summary>An old sidecar keeps following intentions that name namespaces, and never takes prod/new for new.</summary>
    private static async Task AssertNamespacesAreSafeAsync(AdminClient api, MixedSidecars mesh)
    {
        await api.SendAsync(HttpMethod.Delete, "/v1/config/service-intentions/old");
        await api.PutAsync("/v1/connect/intentions/exact?source=prod/web&destination=old", """{"Action": "allow"}""");
        foreach (var (action, status) in new[] { ("deny", HttpStatusCode.Forbidden), ("allow", HttpStatusCode.OK) })
        {
            await api.PutAsync("/v1/connect/intentions/exact?source=*/*&destination=*/*", $$"""{"Action": "{{action}}"}""");
            await mesh.UntilAsync("new", status);
        }

        Assert.Equal("old", await CallOldAsync(api, "default"));
        Assert.Equal("old", await CallOldAsync(api, "prod"));
        await api.PutAsync("/v1/connect/intentions/exact?source=new&destination=old", """{"Action": "deny"}""");
        await mesh.UntilAsync("new", HttpStatusCode.Forbidden);
        Assert.Equal("old", await CallOldAsync(api, "prod"));
    }

    /// <summary>Calls the old sidecar directly, as the service new of a namespace.</summary>
    private static async Task<string> CallOldAsync(AdminClient api, string ns)
    {
        var leaf = JsonNode.Parse(await api.GetAsync($"/v1/agent/connect/ca/leaf/new?ns={ns}"))!;
        var port = (int)JsonNode.Parse(await api.GetAsync("/v1/catalog/connect/old"))![0]!["ServicePort"]!;
        using var certificate = X509Certificate2.CreateFromPem((string)leaf["CertPEM"]!, (string)leaf["PrivateKeyPEM"]!);
        using var handler = new SocketsHttpHandler { UseProxy = false };
        handler.SslOptions.ClientCertificateContext = SslStreamCertificateContext.Create(certificate, null, offline: true);
        handler.SslOptions.RemoteCertificateValidationCallback = (_, peer, _, _) => peer?.Issuer == certificate.Issuer;
        // A sidecar requires ALPN, which HttpClient omits for HTTP/1.1.
        using var client = new HttpClient(handler) { DefaultRequestVersion = HttpVersion.Version20 };
        return await client.GetStringAsync($"https://127.0.0.1:{port}/");
    }
}
