using System.Net;

namespace Konsul.Mesh.Server.Tests.Functional;

public sealed class UnsupportedSettingTests
{
    [Fact]
    public async Task Put_SettingThatTheProxiesCannotApply_Gets400AndStoresNothing()
    {
        await using var server = await TestServer.StartAsync();

        var entry = await server.PutAsync(
            "/v1/config", """{"Kind":"service-defaults","Name":"web","EnvoyExtensions":[{"Name":"builtin/ext-authz","Required":true}]}""");
        var service = await server.PutAsync(
            "/v1/agent/service/register",
            """{"Name":"web","Port":80,"Connect":{"SidecarService":{"Proxy":{"Config":{"envoy_public_listener_json":"{}"}}}}}""");

        Assert.Equal((HttpStatusCode.BadRequest, HttpStatusCode.BadRequest), (entry.Status, service.Status));
        Assert.Contains("builtin/ext-authz", entry.Text, StringComparison.Ordinal);
        Assert.Contains("Proxy.Config.envoy_public_listener_json", service.Text, StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.NotFound, (await server.GetAsync("/v1/config/service-defaults/web")).Status);
        Assert.Equal(HttpStatusCode.NotFound, (await server.GetAsync("/v1/agent/service/web")).Status);
    }
}
