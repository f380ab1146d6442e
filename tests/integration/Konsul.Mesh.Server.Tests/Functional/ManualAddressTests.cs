using System.Net;

namespace Konsul.Mesh.Server.Tests.Functional;

public sealed class ManualAddressTests(SharedServer shared) : IClassFixture<SharedServer>
{
    private const string Path = "/v1/internal/service-virtual-ip";

    private TestServer Server => shared.Server;

    [Fact]
    public async Task Put_ClusterIp_IsStoredWithoutInstances_MovesWhenReused_AndWakesTheList()
    {
        await Server.MustPutAsync($"{Path}?ns=prod", """{"ServiceName":"api_admin","ManualVIPs":["10.96.0.5:9000","[FD00:0::5]:9000"]}""");
        var listed = await Server.GetAsync($"{Path}?ns=*");
        Assert.Equal("""[{"ServiceName":"api_admin","Namespace":"prod","ManualVIPs":["10.96.0.5:9000","[fd00::5]:9000"]}]""", listed.Text);
        Assert.Equal("[]", (await Server.GetAsync(Path)).Text);
        var waiting = Server.GetAsync($"{Path}?ns=*&index={listed.Index}");

        await Server.MustPutAsync($"{Path}?ns=shop", """{"Service":"cart","ManualVIPs":["10.96.0.5:9000"]}""");

        Assert.Equal(
            ["""["[fd00::5]:9000"]""", """["10.96.0.5:9000"]"""],
            (await waiting).Json.EnumerateArray().Select(row => row.GetProperty("ManualVIPs").GetRawText()));
        await Server.MustPutAsync($"{Path}?ns=prod", """{"Service":"api_admin","ManualVIPs":[]}""");
        Assert.Equal("[]", (await Server.GetAsync($"{Path}?ns=prod")).Text);
    }

    [Theory]
    [InlineData("api", "10.96.0.5:0")]
    [InlineData("api", "10.96.0.5:65536")]
    [InlineData("api", "10.96:80")]
    [InlineData("api", "api:80")]
    [InlineData("a b", "10.96.0.5:80")]
    public async Task Put_InvalidNameOrAddress_IsRefused(string service, string address)
    {
        var put = await Server.PutAsync(Path, $$"""{"Service":"{{service}}","ManualVIPs":["{{address}}"]}""");

        Assert.Equal(HttpStatusCode.BadRequest, put.Status);
    }
}
