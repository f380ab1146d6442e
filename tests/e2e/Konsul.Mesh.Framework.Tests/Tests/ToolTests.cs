using System.Net;
using Konsul.Mesh.AspNetCore;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.AspNetCore.TestHost;

namespace FrameworkTests;

/// <summary>The app's settings name a token file that does not exist, so any attempt to join would fail its start.</summary>
public sealed class ToolTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task WebApplicationFactory_DoesNotJoin(bool usesKestrel)
    {
        await using var factory = new WebApplicationFactory<Program>();
        if (usesKestrel)
        {
            factory.UseKestrel(port: 0);
        }

        using var client = factory.CreateClient();

        Assert.Equal("up", await client.GetStringAsync("/up"));
        Assert.Equal(HttpStatusCode.Unauthorized, (await client.GetAsync("/reserve")).StatusCode);
    }

    [Theory]
    [InlineData("front", HttpStatusCode.OK)]
    [InlineData("default/front", HttpStatusCode.OK)]
    [InlineData("shop/front", HttpStatusCode.Forbidden)]
    [InlineData("front@partner", HttpStatusCode.Forbidden)]
    [InlineData(null, HttpStatusCode.Unauthorized)]
    public async Task TestCaller_MeetsRequireService(string? caller, HttpStatusCode status)
    {
        await using var factory = new WebApplicationFactory<Program>();
        using var client = factory
            .WithWebHostBuilder(host => host.ConfigureTestServices(services => services.AddKonsulTestCaller(_ => caller)))
            .CreateClient();

        using var response = await client.GetAsync("/reserve");

        Assert.Equal(status, response.StatusCode);
        Assert.Equal(status == HttpStatusCode.OK ? "front" : "", await response.Content.ReadAsStringAsync());
    }

    [Fact]
    public void Build_HasGeneratedTheOpenApiDocument() =>
        Assert.Contains("/reserve", File.ReadAllText(Path.Combine(Processes.Root, "App/obj/openapi/App.json")));
}
