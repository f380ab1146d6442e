using System.Text.Json;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Functional;

/// <summary>Checks that were registered through a server that then dies.</summary>
public sealed class OrphanCheckRunnerTests : IAsyncLifetime
{
    private readonly ThreeServers _cluster = new();

    public ValueTask InitializeAsync() => _cluster.StartAsync();

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    [Trait("Suite", "long")]
    public async Task ServerDies_TheLeaderGoesOnWithItsChecks_UntilItIsBack()
    {
        await using var app = await CheckTarget.StartAsync();
        var leader = await _cluster.LeaderAsync();
        var (dying, witness) = ((leader + 1) % 3, _cluster[leader]);
        await _cluster[dying].MustPutAsync("/v1/agent/service/register", JsonSerializer.Serialize(new
        {
            Name = "web",
            Port = 80,
            Checks = new object[]
            {
                new { CheckID = "asks", Name = "asks", HTTP = app.Url, Interval = "200ms" },
                new { CheckID = "reports", Name = "reports", TTL = "1s", Status = "passing" },
            },
        }));
        await witness.UntilAsync("/v1/health/checks/web", r => StatusOf(r, "asks") == "passing");

        await _cluster.StopAsync(dying);
        await witness.UntilAsync("/v1/health/checks/web", r => StatusOf(r, "reports") == "critical");
        app.Status = 500;
        await witness.UntilAsync("/v1/health/checks/web", r => StatusOf(r, "asks") == "critical");

        await _cluster.StartAsync(dying);
        app.Status = 200;
        await witness.UntilAsync("/v1/health/checks/web", r => StatusOf(r, "asks") == "passing");

        // A report is good for a second.
        await Eventually.HoldsAsync("it reports and is shown", async () =>
        {
            var report = await _cluster[dying].PutAsync("/v1/agent/check/pass/reports");
            var shown = await witness.GetAsync("/v1/health/checks/web");
            return ((int)report.Status, StatusOf(shown, "reports")) == (200, "passing") ? null : $"{report.Text} {shown.Text}";
        });
    }

    private static string StatusOf(Reply reply, string check) => reply.Status != System.Net.HttpStatusCode.OK ? "" : reply.Json.EnumerateArray()
        .Where(c => c.GetProperty("CheckID").GetString() == check).Select(c => c.GetProperty("Status").GetString()!).FirstOrDefault("");
}
