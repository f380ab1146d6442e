using Konsul.Mesh.Server.Features.Diagnostics.Refusals;
using Konsul.Mesh.Server.Tests.Features.Rollouts;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Diagnostics;

/// <summary>What check says of agents that are refused, and of the conditions that accepted ones report.</summary>
public sealed class RefusalTests : GuardedServer
{
    private const string Wrong = "0f0f0f0f-1111-4222-8333-444444444444";
    private const string WritesNode = """node "vm1" { policy = "write" }""";

    [Fact]
    public async Task Agent_WhoseTokenIsDeleted_IsAnErrorWithoutTheSecret_UntilItIsAcceptedAgain()
    {
        var (secret, accessor, _) = await Acl.NewTokenAsync(WritesNode);
        await SyncAsync(secret);
        await MustAsync($"DELETE /v1/acl/token/{accessor}");

        await Eventually.HoldsAsync("the agent is named", async () =>
        {
            await SyncAsync(secret);
            await PassAsync(5);
            return (await CheckAsync("refusals")).StartsWith("error", StringComparison.Ordinal);
        });

        Assert.Matches("the agent on vm1 at 127.0.0.1, because its token was deleted", await CheckAsync("refusals"));
        Assert.DoesNotContain(secret, await SendAsync("GET /v1/mesh/check"), StringComparison.Ordinal);
        await SyncAsync(await Acl.TokenAsync(WritesNode));
        Assert.Equal("ok", await CheckAsync("refusals"));
    }

    [Theory]
    [InlineData(null, "ok vm1: .* it sends no token. It may be a stranger")]
    [InlineData(Wrong, "ok vm1: .* mistyped. It may be a stranger")]
    [InlineData("narrow", "warning vm1: .* lacks a permission")]
    public async Task Agent_ThatWasNeverAccepted_CannotFailTheCheck(string? token, string expected)
    {
        token = token == "narrow" ? await Acl.TokenAsync("""node "other" { policy = "write" }""") : token;
        await SyncAsync(token);
        Assert.Equal("ok", await CheckAsync("refusals"));

        await PassAsync(5);
        await SyncAsync(token);

        Assert.Matches($"^{expected}", await CheckAsync("refusals"));
        var reader = await Acl.TokenAsync("""service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }""");
        Assert.DoesNotContain("vm1", await SendAsync("GET /v1/mesh/check", token: reader), StringComparison.Ordinal);
    }

    [Fact]
    public void Strangers_DoNotPushOutAMember_AndOneMemberNotAnother()
    {
        var refusals = new RecentRefusals(new ManualTimeProvider());
        refusals.Add(new RefusedClient { Service = "web", Proof = RefusalProof.Member }, owner: "web");

        for (var i = 0; i < 1000; i++)
        {
            refusals.Add(new RefusedClient { Address = $"{i}" }, owner: $"{i}");
            refusals.Add(new RefusedClient { Service = "noisy", Node = $"{i}", Proof = RefusalProof.Member }, owner: "noisy");
        }

        Assert.InRange(refusals.Recent.Count, 3, 32);
        Assert.Contains(refusals.Recent, client => client.Service == "web");
    }

    [Fact]
    public async Task Condition_OfAnAgent_IsShownToOperators_UntilAHeartbeatLacksIt()
    {
        const string Conditions = ""","Conditions":[{"Name":"novel","IsError":true,"Message":"It is on fire.","Fix":"Put it out."}]""";
        var token = await Acl.TokenAsync(WritesNode);

        await SyncAsync(token, Conditions);

        Assert.Equal("error agent vm1: It is on fire.", await CheckAsync("components"));
        var reader = await Acl.TokenAsync("""service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }""");
        Assert.DoesNotContain("fire", await SendAsync("GET /v1/mesh/check", token: reader), StringComparison.Ordinal);
        await SyncAsync(token);
        Assert.Equal("ok", await CheckAsync("components"));
    }

    private Task SyncAsync(string? token, string more = "") => Acl.AsAsync(
        token,
        "PUT",
        "/v1/internal/agent/sync",
        $$"""{"Node":"vm1","NodeId":"{{Wrong}}","Address":"127.0.0.1","Meta":{"konsul-agent":"node"},"Version":""{{more}} }""",
        ("X-Konsul-Agent", "vm1"));

    private async Task<string> CheckAsync(string id) => CheckText.Of(await MustAsync("GET /v1/mesh/check"), id);
}
