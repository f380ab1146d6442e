using System.Net;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.WebUi;

public sealed class WebUiTests
{
    private static readonly (string, string) Browser = ("Accept", "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8");

    [Fact]
    public async Task Get_FromAFolder_ServesPagesAndAssetsAndNothingOutside()
    {
        using var folder = new TemporaryFolder();
        var ui = Directory.CreateDirectory(Path.Combine(folder.Path, "ui", "assets")).Parent!.FullName;
        await File.WriteAllTextAsync(Path.Combine(ui, "index.html"), "<p>page");
        await File.WriteAllTextAsync(Path.Combine(ui, "assets", "app-1.js"), "start()");
        await File.WriteAllTextAsync(Path.Combine(folder.Path, "secret"), "secret");
        await using var server = await TestServer.StartAsync(change: settings => settings with { UiDirectory = ui });

        var page = await server.GetAsync("/ui/services/api?ns=prod");
        var script = await server.GetAsync("/ui/assets/app-1.js");

        Assert.Equal(("<p>page", "no-cache"), (page.Text, page.Headers["Cache-Control"]));
        Assert.StartsWith("default-src 'none'; script-src 'self';", page.Headers["Content-Security-Policy"], StringComparison.Ordinal);
        Assert.Equal(("start()", "text/javascript; charset=utf-8"), (script.Text, script.Headers["Content-Type"]));
        Assert.Contains("immutable", script.Headers["Cache-Control"], StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.NotFound, (await server.GetAsync("/ui/assets/app-2.js")).Status);
        Assert.Equal(HttpStatusCode.NotFound, (await server.GetAsync("/ui/assets/..%2F..%2Fsecret")).Status);
        Assert.Equal("/ui/", (await server.GetAsync("/ui")).Headers["Location"]);
        Assert.Equal("/ui/", (await server.SendAsync("GET", "/", null, Browser)).Headers["Location"]);
        Assert.Equal(HttpStatusCode.OK, (await server.GetAsync("/")).Status);
    }

    [Fact]
    public async Task Get_Disabled_SaysSo()
    {
        await using var server = await TestServer.StartAsync(change: settings => settings with { UiEnabled = false });

        var page = await server.GetAsync("/ui/");

        Assert.Equal((HttpStatusCode.NotFound, "The web UI is disabled on this server (--no-ui)\n"), (page.Status, page.Text));
        Assert.Equal(HttpStatusCode.OK, (await server.SendAsync("GET", "/", null, Browser)).Status);
    }
}
