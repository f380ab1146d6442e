using System.Text.Json.Nodes;
using Konsul.Mesh.Releases;
using Konsul.Mesh.Releases.Recordings;
using Konsul.Mesh.Server.Features.Federation;

namespace Konsul.Mesh.Server.Tests.Upgrades;

/// <summary>Two servers that a release federated or peered find and trust each other again after a restart on their data.</summary>
public sealed class RecordedMeshesTests
{
    /// <summary>The second release added the records of federation, and the third added a datacenter's features.</summary>
    [Theory]
    [InlineData(PreviousRelease.First, "dc1", "dc2")]
    [InlineData(PreviousRelease.Second, "dc2", "dc1")]
    [InlineData(PreviousRelease.Third, "dc2", "dc1")]
    public async Task Datacenters_RestartedOnTheirData_ReplicateAgain(string commit, string primaryName, string secondaryName)
    {
        using var recording = new Recording(commit, "federation");
        using var reservation = await RecordedServer.ReserveAddressesAsync(recording);

        await using var secondary = await StartDatacenterAsync(recording, secondaryName);
        var replicated = await ApiDump.ReadAsync(secondary.Api.GetAsync, [RecordedFederation.EntryPath("before")]);
        ApiDump.AssertContains(recording.Manifest.Dump, replicated);
        Assert.NotEmpty(await secondary.Api.FieldAsync("CertPEM", HttpMethod.Get, "/v1/agent/connect/ca/leaf/fresh"));

        await using var primary = await StartDatacenterAsync(recording, primaryName);
        await RecordedFederation.AssertEntryReplicatesAsync(primary.Api, secondary.Api, "after");
    }

    [Theory]
    [InlineData(PreviousRelease.Second, false)]
    [InlineData(PreviousRelease.Third, true)]
    public async Task Secondary_WithoutItsPrimary_KnowsTheFailoverAndItsProgress(string commit, bool hasFeatures)
    {
        using var recording = new Recording(commit, "federation");
        using var reservation = await RecordedServer.ReserveAddressesAsync(recording);

        await using var secondary = await StartDatacenterAsync(recording, "dc1");

        var state = secondary.Host.State;
        Assert.Equal(new PrimaryClaim("dc2", Epoch: 1, Replaced: "dc1"), FederationJson.Primary.Read(state));
        Assert.Equal(RecordedFederation.LagLimitSeconds, FederationJson.Config.Read(state)!.LagLimit.TotalSeconds);
        Assert.True(FederationJson.Progress.Read(state) is { Primary: "dc2", HasSynced: true, RecordsIndex: > 0, KeysIndex: > 0 });
        var primary = FederationJson.Datacenters.Read(state, "dc2")!;
        Assert.Equal([recording.Manifest.GrpcAddresses["dc2"]], primary.Servers);
        Assert.Equal("node-0", Assert.Single(primary.Members).Name.Split('.')[0]);
        Assert.Equal(hasFeatures, primary.Features is [_, ..]);
        Assert.Equal("everywhere", await secondary.Api.GetAsync($"{RecordedFederation.GlobalKey}&stale&raw"));
        Assert.Equal("dc2", (string?)JsonNode.Parse(await secondary.Api.GetAsync("/v1/operator/replication"))!["Primary"]);
    }

    [Fact]
    public async Task PeeredMeshes_RestartedOnTheirData_ExchangeServicesWithoutANewToken()
    {
        using var recording = new Recording(PreviousRelease.Third, "peering");
        using var reservation = await RecordedServer.ReserveAddressesAsync(recording);
        var addresses = recording.Manifest.GrpcAddresses;

        await using var dialerServer = await StartPeerAsync(recording, RecordedPeering.Dialer);
        ApiDump.AssertContains(recording.Manifest.Dump, await RecordedPeering.DumpAsync(dialerServer.Api));

        await using var acceptorServer = await StartPeerAsync(recording, RecordedPeering.Acceptor);
        var dialer = new SamplePeering.Side(RecordedPeering.Dialer, dialerServer.Api, addresses[RecordedPeering.Dialer]);
        var acceptor = new SamplePeering.Side(RecordedPeering.Acceptor, acceptorServer.Api, addresses[RecordedPeering.Acceptor]);
        await SamplePeering.AssertNewServiceCrossesAsync(dialer, acceptor, "after");
        await SamplePeering.AssertNewServiceCrossesAsync(acceptor, dialer, "after");
    }

    private static Task<RecordedServer> StartDatacenterAsync(Recording recording, string name) =>
        RecordedServer.StartAtItsAddressAsync(recording, name, RecordedFederation.Options(name, recording.Manifest.GrpcAddresses["dc1"]));

    private static Task<RecordedServer> StartPeerAsync(Recording recording, string role) =>
        RecordedServer.StartAtItsAddressAsync(recording, role, PreviousRelease.ServerOptions);
}
