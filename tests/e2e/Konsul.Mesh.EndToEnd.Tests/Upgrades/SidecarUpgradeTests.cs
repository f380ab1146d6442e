using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.EndToEnd.Tests.Upgrades;

/// <summary>Sidecars of the previous release and of the current build in one mesh.</summary>
public sealed partial class SidecarUpgradeTests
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
        await SetProtocolAsync(api, "tcp");
        await using var mesh = new MixedSidecars(cluster.GrpcAddress(0));
        await mesh.StartAsync(api);
        foreach (var caller in MixedSidecars.Services)
        {
            await Eventually.HoldsAsync($"{caller} reaches its peer over TCP", async () =>
                (await mesh.CallOverTcpAsync(caller)).EndsWith(MixedSidecars.PeerOf(caller), StringComparison.Ordinal));
        }

        await SetProtocolAsync(api, "http");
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
        await SetProtocolAsync(api, "http");
        await using var mesh = new MixedSidecars(cluster.GrpcAddress(0));
        await mesh.StartAsync(api);
        await WritePoliciesAsync(api, jwt);
        foreach (var caller in MixedSidecars.Services)
            await AssertPoliciesAsync(mesh, caller, jwt);
        await api.PutAsync("/v1/connect/intentions/exact?source=last-change&destination=old", """{"Action": "deny"}""");
        await Eventually.HoldsAsync("the last change is in the cache", async () =>
            (await File.ReadAllTextAsync(Path.Combine(mesh.CacheOf("old"), "resources.bin"), Encoding.Latin1))
                .Contains("last-change", StringComparison.Ordinal));
        await cluster.KillAsync(0);
        string[] pages = ["/config_dump", "/certs"];
        var dump = await ApiDump.ReadAsync(mesh["old"].Admin.GetStringAsync, pages);
        dump.RemoveWhere(line => ProcessState().IsMatch(line));
        dump.Add("/config_dump .discovery.fromCache = true");

        await mesh.UpgradeAsync("old");

        ApiDump.AssertContains(dump, await ApiDump.ReadAsync(mesh["old"].Admin.GetStringAsync, pages));
        foreach (var caller in MixedSidecars.Services)
            await AssertPoliciesAsync(mesh, caller, jwt);
    }

    private static Task SetProtocolAsync(AdminClient api, string protocol) =>
        api.PutAsync("/v1/config", $$"""{"Kind": "proxy-defaults", "Name": "global", "Config": {"protocol": "{{protocol}}"} }""");

    /// <summary>A route for the caller's sidecar; a rate limit and intentions with a JWT for the callee's.</summary>
    private static async Task WritePoliciesAsync(AdminClient api, TestJwt jwt)
    {
        var keys = Convert.ToBase64String(Encoding.UTF8.GetBytes(jwt.KeySet));
        await api.PutAsync(
            "/v1/config", $$"""{"Kind": "jwt-provider", "Name": "idp", "JSONWebKeySet": {"Local": {"JWKS": "{{keys}}"} } }""");
        foreach (var service in MixedSidecars.Services)
        {
            await api.PutAsync("/v1/config", $$"""
                {"Kind": "service-router", "Name": "{{service}}", "Routes": [
                  {"Match": {"HTTP": {"PathExact": "/gone"} }, "Response": {"StatusCode": 410} }]}
                """);
            await api.PutAsync("/v1/config", $$"""
                {"Kind": "rate-limit", "Name": "{{service}}", "Limits": [
                  {"Name": "one", "Match": {"PathPrefix": "/limited"}, "Limit": 1, "Window": "1h", "Mode": "local"}]}
                """);
            await api.PutAsync("/v1/config", $$"""
                {"Kind": "service-intentions", "Name": "{{service}}", "JWT": {"Providers": [{"Name": "idp"}]}, "Sources": [
                  {"Name": "{{MixedSidecars.PeerOf(service)}}", "Permissions": [
                    {"Action": "deny", "HTTP": {"PathPrefix": "/denied"} },
                    {"Action": "allow", "HTTP": {"PathPrefix": "/"} }]}]}
                """);
        }
    }

    private static async Task AssertPoliciesAsync(MixedSidecars mesh, string caller, TestJwt jwt)
    {
        var token = $"?access_token={jwt.Sign("ES256", """{"exp": 4102444800}""")}";
        await mesh.UntilAsync(caller, HttpStatusCode.Gone, "/gone");
        await mesh.UntilAsync(caller, HttpStatusCode.Unauthorized);
        await mesh.UntilAsync(caller, HttpStatusCode.Forbidden, $"/denied{token}");
        await mesh.UntilAsync(caller, HttpStatusCode.TooManyRequests, $"/limited{token}");
        await mesh.UntilAsync(caller, HttpStatusCode.OK, $"/{token}");
    }

    /// <summary>Fields that describe the running process, not its configuration.</summary>
    [GeneratedRegex(@" \.(version|expiresInSeconds|discovery\.(connected\w*|last\w+|fromCache|types\S+\.accepted)) =")]
    private static partial Regex ProcessState();
}
