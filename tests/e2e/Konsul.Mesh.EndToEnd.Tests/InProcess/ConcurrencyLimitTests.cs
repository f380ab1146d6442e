using System.Net;
using Microsoft.AspNetCore.Builder;
using static Konsul.Mesh.EndToEnd.Tests.InProcess.InProcessFixture;

namespace Konsul.Mesh.EndToEnd.Tests.InProcess;

[Collection(nameof(InProcessMesh))]
public sealed class ConcurrencyLimitTests(InProcessFixture fixture)
{
    [Fact]
    public async Task AppWithTheLibrary_GetsNoMoreCallsAtOnceThanItsLimit()
    {
        var (web, api) = (fixture.NewName("web"), fixture.NewName("api"));
        await fixture.Mesh.Server.SetIntentionAsync(web, api, "allow");
        await fixture.Mesh.Server.PutAsync("/v1/config", new { Kind = "service-defaults", Name = api, ConcurrencyLimit = 2 });
        var running = 0;
        await using var server = await fixture.StartAsync(api, app => app.MapPost("/work", async () =>
        {
            var atOnce = Interlocked.Increment(ref running);
            await Task.Delay(TimeSpan.FromMilliseconds(10));
            Interlocked.Decrement(ref running);
            return $"{atOnce}";
        }));
        await using var caller = await fixture.StartAsync(web);
        using var client = ClientOf(caller, api);
        await UntilStatusAsync(client, "/up", HttpStatusCode.OK);

        var seen = await Task.WhenAll(Enumerable.Range(0, 50).Select(async _ =>
        {
            using var response = await client.PostAsync("/work", content: null);
            return await response.Content.ReadAsStringAsync();
        }));

        Assert.Empty(seen.Except(["1", "2"]));
    }
}
