using System.Text.Json.Nodes;

namespace AspireTests;

public sealed class BusyServerTests
{
    [Fact]
    public async Task Intentions_ThatTheServerTurnsAwayAtFirst_AreAllWritten()
    {
        const int Projects = 6;
        await using var app = new TestApp();
        var konsul = app.Builder.AddKonsul().WithArgs("--request-limits", "enforcing", "--write-rate", "1");
        for (var i = 0; i < Projects; i++)
        {
            app.AddRelay($"api{i}").WithKonsul(konsul).WithExplicitStart();
        }

        await app.StartAsync("konsul");

        await TestApp.EventuallyAsync(async () =>
        {
            var entries = JsonNode.Parse(await app.GetAsync("konsul", "/v1/config/service-intentions"))!;
            Assert.Equal(Projects, entries.AsArray().Count);
        });
    }
}
