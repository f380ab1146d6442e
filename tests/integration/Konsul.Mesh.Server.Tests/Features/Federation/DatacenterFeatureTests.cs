using System.Net;
using Konsul.Mesh.Server.Features.Federation;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Federation;

public sealed class DatacenterFeatureTests
{
    private const string Intention = "/v1/connect/intentions/exact?source=prod/web&destination=api";
    private const string Deny = """{"Action": "deny"}""";
    private static readonly ServerMember Old =
        new() { Id = "00000000000000a1", Name = "old", RaftAddress = "127.0.0.1:0", Version = "0.1.0" };

    [Fact]
    public async Task ReplicatedRecords_SecondaryLacksTheFeature_AreHeldBackUntilItsFirstUse()
    {
        await using var dc = await Datacenters.StartAsync(2);
        await ChangeMembersAsync(dc, new RegisterServer { Server = Old }, lacksFeatures: true);

        await AssertHeldBackAsync(dc[1]);
        await dc[1].MustPutAsync("/v1/connect/intentions/exact?source=web&destination=api", Deny);
        await dc[1].MustPutAsync("/v1/catalog/register?ns=prod", """{"Node": "n", "Address": "192.0.2.1", "Service": {"Service": "a"}}""");

        // The primary remembers it through an outage of the secondary and a restart of its own.
        await dc.StopAsync(2);
        await dc.StopAsync(1);
        await dc.StartOneAsync(1);
        await AssertHeldBackAsync(dc[1]);

        await dc.StartOneAsync(2);
        await ChangeMembersAsync(dc, new RemoveServer { Id = Old.Id, MayReturn = true }, lacksFeatures: false);
        await dc[1].MustPutAsync(Intention, """{"Action": "allow"}""");
        await dc[2].UntilAsync(Intention, r => r.Status == HttpStatusCode.OK);

        await ChangeMembersAsync(dc, new RegisterServer { Server = Old }, lacksFeatures: true);
        await dc[1].MustPutAsync(Intention, Deny);
        Assert.Contains("It cannot replicate", (await dc[1].GetAsync("/v1/mesh/check")).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ReplicatedRecords_UpgradedSecondaryIsDown_AreAccepted()
    {
        await using var dc = await Datacenters.StartAsync(2);
        await UntilStoredAsync(dc, lacksFeatures: false);
        await dc.StopAsync(2);
        await dc.StopAsync(1);
        await dc.StartOneAsync(1);

        Assert.Equal(HttpStatusCode.OK, (await dc[1].PutAsync(Intention, Deny)).Status);
    }

    private static async Task AssertHeldBackAsync(TestServer primary)
    {
        foreach (var (path, body) in new[] { (Intention, Deny), ("/v1/config?ns=prod", """{"Kind": "service-defaults", "Name": "a"}""") })
        {
            var response = await primary.PutAsync(path, body);
            Assert.Equal(HttpStatusCode.ServiceUnavailable, response.Status);
            Assert.EndsWith("or remove dc2", response.Text, StringComparison.Ordinal);
        }

        Assert.Contains(
            """{"Name":"namespaces","Enabled":true,"MissingOnServers":[],"MissingInDatacenters":["dc2"]}""",
            (await primary.GetAsync("/v1/operator/features")).Text, StringComparison.Ordinal);
    }

    private static async Task ChangeMembersAsync(Datacenters dc, Command command, bool lacksFeatures)
    {
        await dc[2].Server.Log.ProposeAsync(CommandCodec.Encode(command), default);
        await UntilStoredAsync(dc, lacksFeatures);
    }

    private static Task UntilStoredAsync(Datacenters dc, bool lacksFeatures) => Eventually.TrueAsync(
        () => FederationJson.Datacenters.Read(dc[1].Server.State, "dc2")?.Features is { } stored && (stored.Length == 0) == lacksFeatures,
        () => "the primary has not stored the features of dc2");
}
