using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Traffic;

/// <summary>The sidecar of api is connected to server 1, and the taps go through the others.</summary>
[Collection(nameof(SharedTrafficMesh))]
public sealed class TapTests(TrafficMesh mesh)
{
    [Fact]
    public async Task Tap_RequestWithCredentials_ShowsItRedacted()
    {
        var call = new Call("web", "api", "GET", "/orders/7?access_token=hunter2&page=2")
        {
            Headers = [("Authorization", "Bearer hunter2"), ("Cookie", "id=hunter2"), ("X-Api-Key", "hunter2"), ("X-Tenant", "blue")],
        };
        await using var tap = mesh.StartCtl(0, ["tap", "api", "--path", "/orders", "--headers", "--count", "1", "--quiet"]);

        await Eventually.HoldsAsync("the tap has a request", async () =>
        {
            await mesh.SendAsync([new Call("web", "api", "GET", "/items"), call]);
            return tap.HasExited;
        });

        Assert.Equal(0, await tap.WaitForExitAsync());
        Assert.Matches(@"^\S+  in   web => api  200 +\S+  GET /orders/7\?access_token=\*\*\*\*&page=2\n", tap.Output);
        Assert.Superset(
            new HashSet<string> { "authorization: ****", "cookie: ****", "x-api-key: ****", "x-tenant: blue" },
            tap.Lines.Select(line => line.Trim()).ToHashSet());
        Assert.DoesNotContain("hunter2", tap.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Tap_TokenThatMayOnlyReadTheService_IsRefused()
    {
        var token = await mesh.TokenAsync("""{"ServiceIdentities":[{"ServiceName":"web"}]}""");

        var (tap, stat) = (await mesh.CtlAsync(0, ["tap", "api"], token), await mesh.CtlAsync(0, ["stat", "api"], token));

        Assert.Equal((77, 0), (tap.Code, stat.Code));
        Assert.Matches("Permission denied.*service:write.*api", tap.Output);
    }

    [Fact]
    public async Task Tap_TokenDeleted_Ends()
    {
        var accessor = Guid.NewGuid();
        var token = await mesh.TokenAsync($$"""{"AccessorID":"{{accessor}}","ServiceIdentities":[{"ServiceName":"api"}]}""");
        await using var tap = mesh.StartCtl(0, ["tap", "api"], token);
        await tap.WaitForLineAsync("Tapping api");

        await mesh.ApiAsync(0, $"/v1/acl/token/{accessor}", "", HttpMethod.Delete);

        Assert.Equal(77, await tap.WaitForExitAsync());
        Assert.Contains("the tap ended", tap.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Tap_MoreRequestsThanItsRate_SaysHowManyItSkipped()
    {
        await using var tap = mesh.StartCtl(2, ["tap", "api", "--rate", "2", "-o", "json"]);
        await tap.WaitForLineAsync("Tapping api");
        List<JsonNode> Events() => [.. tap.Lines.Where(line => line.StartsWith('{')).Select(line => JsonNode.Parse(line)!)];
        var sent = 0;

        await Eventually.HoldsAsync("the tap skips requests", async () =>
        {
            for (var i = 0; i < 10; i++, sent++)
                await mesh.SendAsync(new Call("job", "api", "GET", "/items"));
            return Events().Exists(e => (int)e["Skipped"]! > 0);
        });
        tap.Send(Signal.Interrupt);

        Assert.Equal(130, await tap.WaitForExitAsync());
        Assert.InRange(Events().Sum(e => 1 + (int)e["Skipped"]!), 2, sent);
        Assert.All(Events(), e => Assert.Equal("job /items {}", $"{e["Source"]} {e["Path"]} {e["Headers"]}"));
    }
}
