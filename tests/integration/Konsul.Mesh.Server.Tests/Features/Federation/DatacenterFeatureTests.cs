using Konsul.Mesh.Model.Versioning;
using Konsul.Mesh.Server.Features.Federation;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Federation;

public sealed class DatacenterFeatureTests
{
    private static readonly ServerMember Previous =
        new() { Id = "00000000000000a1", Name = "old", RaftAddress = "127.0.0.1:0", Version = "0.5.0" };

    [Fact]
    public async Task Features_ThatASecondaryLacks_AreRememberedUntilItIsUpgraded()
    {
        await using var dc = await Datacenters.StartAsync(2);
        await ChangeMembersAsync(dc, new RegisterServer { Server = Previous }, hasFeature: false);
        await AssertMissingAsync(dc[1], """["dc2"]""");

        // The primary remembers it through an outage of the secondary and a restart of its own.
        await dc.StopAsync(2);
        await dc.StopAsync(1);
        await dc.StartOneAsync(1);
        await AssertMissingAsync(dc[1], """["dc2"]""");

        await dc.StartOneAsync(2);
        await ChangeMembersAsync(dc, new RemoveServer { Id = Previous.Id, MayReturn = true }, hasFeature: true);
        await AssertMissingAsync(dc[1], "[]");
    }

    private static async Task AssertMissingAsync(TestServer primary, string datacenters) => Assert.Contains(
        $$"""{"Name":"kv_purge","Enabled":true,"MissingOnServers":[],"MissingInDatacenters":{{datacenters}}}""",
        (await primary.GetAsync("/v1/operator/features")).Text, StringComparison.Ordinal);

    private static async Task ChangeMembersAsync(Datacenters dc, Command command, bool hasFeature)
    {
        await dc[2].Server.Log.ProposeAsync(CommandCodec.Encode(command), default);
        await Eventually.TrueAsync(
            () => FederationJson.Datacenters.Read(dc[1].Server.State, "dc2")?.Features?.Contains(ServerFeatures.KvPurge) == hasFeature,
            () => "the primary has not stored the features of dc2");
    }
}
