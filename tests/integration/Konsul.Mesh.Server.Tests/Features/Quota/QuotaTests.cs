using System.Net;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Contracts.Errors;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Tests.Features.Diagnostics;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Kv;
using Konsul.Mesh.State.Usage;
using Konsul.Mesh.TestKit;
using static Konsul.Mesh.Server.Tests.Features.Quota.QuotaFiller;

namespace Konsul.Mesh.Server.Tests.Features.Quota;

public sealed class QuotaTests
{
    private const long Quota = 4 << 20;

    [Fact]
    public async Task Write_BeyondTheQuota_IsRefusedBeforeTheLog_UntilKeysAreDeleted()
    {
        await using var server = await StartAsync();
        await FillWithKeysAsync(server);
        var entries = server.Server.Log.Status.LastIndex;

        var refused = await server.PutAsync("/v1/kv/app/more", Large);
        var transaction = await server.PutAsync("/v1/txn", $$$"""[{"KV":{"Verb":"set","Key":"app/more","Value":"{{{Large}}}"}}]""");

        Assert.Equal(ApiErrorCode.QuotaExceeded, refused.Headers[ApiErrorHeaders.Code]);
        Assert.Contains("quota of 4 MiB", refused.Text, StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.InsufficientStorage, transaction.Status);
        Assert.Equal(entries, server.Server.Log.Status.LastIndex);
        await server.MustPutAsync("/v1/kv/app/0", new string('y', Large.Length));
        await server.SendAsync("DELETE", "/v1/kv/app/1");
        await server.MustPutAsync("/v1/kv/app/more", Large);
    }

    [Fact]
    public async Task Writes_AllAtOnce_FillTheQuotaAndNoMore()
    {
        await using var server = await StartAsync();

        await Task.WhenAll(Enumerable.Range(0, 100).Select(i => server.PutAsync($"/v1/kv/app/{i}", Large)));

        Assert.InRange(server.Server.State.Usage.Live, Quota - (2 * Large.Length), Quota);
    }

    [Fact]
    public async Task Check_AsTheStateFills_WarnsAndThenFails_AndNamesTheConsumer()
    {
        await using var server = await StartAsync();
        Assert.DoesNotContain("quota of", await CheckAsync(server), StringComparison.Ordinal);
        for (var i = 0; i < 32; i++)
            await server.MustPutAsync($"/v1/kv/app/{i}", Large);

        Assert.Contains("The state takes 3.1 MiB of its quota of 4 MiB.", await CheckAsync(server), StringComparison.Ordinal);
        await FillWithKeysAsync(server);
        var full = await CheckAsync(server);

        Assert.Contains("are refused", full, StringComparison.Ordinal);
        Assert.Matches("Keys: 3.9 MiB, of which .*app/.* has 3.9 MiB", (await server.GetAsync("/v1/mesh/check")).Text);
    }

    [Theory]
    [InlineData("/v1/catalog/register", """{"Node":"n1","Address":"10.0.0.1","Service":{"ID":"leak-#","Service":"leak","Tags":["PAD"]}}""")]
    [InlineData("/v1/catalog/register", """{"Node":"f#","Address":"10.0.0.1","Service":{"Service":"new-#","Tags":["PAD"]}}""")]
    [InlineData("/v1/catalog/register", """{"Node":"f#","Address":"10.0.0.1","Check":{"Name":"c","Notes":"PAD"}}""")]
    [InlineData("/v1/config", """{"Kind":"service-intentions","Name":"d#","Sources":[{"Name":"a","Action":"deny"}],"Meta":{"m":"PAD"}}""")]
    [InlineData("/v1/session/create", """{"Name":"PAD#"}""")]
    public async Task Flood_OfEssentialRecords_IsRefused_WhileTheMeshGoesOn(string path, string record)
    {
        await using var server = await StartAsync();
        await server.MustPutAsync("/v1/catalog/register", Instance("n1", "web-1"));
        await server.MustPutAsync("/v1/agent/check/register", """{"Name":"beat","TTL":"1h"}""");
        await FillWithKeysAsync(server);

        await FillAsync(server, _ => path, i => record.Replace("#", $"{i}").Replace("PAD", new string('p', 500)));

        await server.MustPutAsync("/v1/catalog/register", Instance("n2", "web-2"));
        await server.MustPutAsync("/v1/catalog/deregister", """{"Node":"n1","ServiceID":"web-1"}""");
        await server.MustPutAsync("/v1/connect/intentions/exact?source=*&destination=web", """{"Action":"deny"}""");
        await server.MustPutAsync("/v1/agent/check/pass/beat?note=fine");
        await server.MustPutAsync("/v1/connect/ca/configuration", """{"Provider":"consul","Config":{"LeafCertTTL":"48h"}}""");
        var allow = await server.PutAsync("/v1/connect/intentions/exact?source=a&destination=db", """{"Action":"allow"}""");
        Assert.Equal(HttpStatusCode.InsufficientStorage, allow.Status);
        Assert.InRange(server.Server.State.Usage.Live, Quota, Quota + (2 << 20));

        static string Instance(string node, string id) =>
            $$$"""{"Node":"{{{node}}}","Address":"10.0.0.2","Service":{"ID":"{{{id}}}","Service":"web"}}""";
    }

    [Fact]
    public async Task CheckUpdate_WhoseOutputDoesNotFit_StillChangesTheStatus()
    {
        await using var server = await StartAsync();
        await server.MustPutAsync("/v1/agent/check/register", """{"Name":"beat","TTL":"1h","Status":"passing"}""");
        await FillWithKeysAsync(server);
        await FillAsync(server, _ => "/v1/agent/check/register", i => $$"""{"Name":"c{{i}}","TTL":"1h"}""");

        await server.MustPutAsync("/v1/agent/check/update/beat", $$"""{"Status":"critical","Output":"{{Large[..4000]}}"}""");

        var check = (await server.GetAsync("/v1/agent/checks")).Json.GetProperty("beat");
        Assert.Equal(("critical", ""), (check.GetProperty("Status").GetString(), check.GetProperty("Output").GetString()));
    }

    [Fact]
    public async Task Deletions_ThatAlsoWriteARecord_WorkInAFullState()
    {
        await using var server = await TestServer.StartAsync(
            change: s => s with { ChosenQuota = Quota, ManagementToken = Acl.AclServer.Root });
        await SendAsync("PUT", "/v1/secret/data/db", """{"data":{"password":"p"}}""");
        foreach (var (size, value) in (IEnumerable<(string, string)>)[("large", Large), ("small", "")])
        {
            for (var i = 0; (await SendAsync("PUT", $"/v1/kv/{size}/{i}", value)).Status == HttpStatusCode.OK; i++)
                Assert.InRange(i, 0, 1000);
        }

        var write = await SendAsync("PUT", "/v1/secret/data/other", """{"data":{"password":"p"}}""");
        var hide = await SendAsync("DELETE", "/v1/secret/data/db");
        var rescue = await SendAsync("PUT", "/v1/acl/token", """{"Policies":[{"Name":"global-management"}]}""");
        var etcdPut = await SendAsync("POST", "/v3/kv/put", """{"key":"YQ==","value":"Yg=="}""");
        var etcdDelete = await SendAsync("POST", "/v3/kv/deleterange", """{"key":"c21hbGwvMA=="}""");

        Assert.Equal(HttpStatusCode.InsufficientStorage, write.Status);
        Assert.Equal(HttpStatusCode.NoContent, hide.Status);
        Assert.Equal(HttpStatusCode.OK, rescue.Status);
        Assert.Contains("database space exceeded", etcdPut.Text, StringComparison.Ordinal);
        Assert.Contains("deleted", etcdDelete.Text, StringComparison.Ordinal);

        Task<Reply> SendAsync(string method, string path, string? body = null) =>
            server.SendAsync(method, path, body, ("X-Consul-Token", Acl.AclServer.Root));
    }

    [Fact]
    public async Task PastValues_ThatTakeTheStateBeyondTheQuota_GiveWay()
    {
        await using var server = await StartAsync();
        await server.MustPutAsync("/v1/config", """{"Kind":"service-defaults","Name":"web"}""");
        await FillWithKeysAsync(server);
        await server.SendAsync("DELETE", "/v1/kv/app/?recurse");

        var written = await FillWithKeysAsync(server);

        Assert.True(written > 35);
        await Eventually.TrueAsync(() => server.Server.State.Usage.Of(Consumer.PastValues) <= Quota / 16, () => "the history is large");
        Assert.NotEmpty(server.Server.State.History.All);
    }

    [Fact]
    public async Task Tombstones_OfManyDeregistrations_AreLimitedToTheNewest()
    {
        await using var server = await StartAsync();
        var tombstones = Enumerable.Range(0, 300).Select(i => new KvSet { Key = $"{Tombstones.Prefix}n/{i}" }).ToList();
        foreach (var tombstone in tombstones)
            await server.Server.Log.ProposeAsync(CommandCodec.Encode(tombstone), TestContext.Current.CancellationToken);

        await Eventually.TrueAsync(() => server.Server.State.Usage.Of(Consumer.OfKey(Tombstones.Prefix)) <= Quota / 32, () => "too many");

        Assert.Null(server.Server.State.Kv.Get(tombstones[0].Key));
        Assert.NotNull(server.Server.State.Kv.Get(tombstones[^1].Key));
    }

    [Fact]
    public async Task Quota_OfTheSmallestVoter_AppliesOnEveryServer_UntilItGetsMoreMemory()
    {
        await using var cluster = new ThreeServers();
        await Task.WhenAll(Enumerable.Range(0, 3).Select(i => cluster.StartAsync(i, s => i == 2 ? Limited(s) : s)));

        await FillWithKeysAsync(cluster[0]);
        Assert.Contains("which is that of node-2", (await cluster[1].GetAsync("/v1/mesh/check")).Text, StringComparison.Ordinal);
        await cluster.StopAsync(2);
        await cluster.StartAsync(2);

        await cluster[0].MustPutAsync("/v1/kv/app/more", Large);
    }

    [Fact]
    public async Task Start_WithAStateThatDoesNotFit_SaysWhatLimitItNeeds_AndFitsAgainAfterADeletion()
    {
        var directory = TestServer.NewDirectory();
        await using (var large = await TestServer.StartAsync(directory: directory))
        {
            for (var i = 0; i < 100; i++)
                await large.MustPutAsync($"/v1/kv/app/{i}", Large);
            await large.Server.SnapshotAsync();
        }

        // The heap of the tests is beyond this limit already.
        static ServerSettings Tiny(ServerSettings settings) => settings with { Memory = new(2 << 20) };
        var error = await Assert.ThrowsAsync<StartupException>(() => TestServer.StartAsync(directory: directory, change: Tiny));
        Assert.Contains("memory limit of 2 MiB. Start it with a limit of 64 MiB", error.Message, StringComparison.Ordinal);

        await using (var large = await TestServer.StartAsync(directory: directory))
        {
            await large.SendAsync("DELETE", "/v1/kv/app/?recurse");
            await large.SendAsync("POST", "/v1/kv/app/?recurse&purge");
            await Eventually.TrueAsync(() => large.Server.Log.Status.SnapshotBytes < 100_000, () => large.Server.Log.Status);
        }

        await using (var small = await TestServer.StartAsync(directory: directory, change: Tiny))
            await small.MustPutAsync("/v1/kv/app/0", "fits");
        Directory.Delete(Path.GetDirectoryName(directory)!, recursive: true);
    }

    [Fact]
    public async Task Restart_WithAQuotaFarBelowTheState_StillTakesNewInstances()
    {
        var directory = TestServer.NewDirectory();
        await using (var large = await TestServer.StartAsync(directory: directory))
        {
            for (var i = 0; i < 20; i++)
                await large.MustPutAsync("/v1/agent/service/register", $$"""{"ID":"web-{{i}}","Name":"web","Tags":["{{Large}}"]}""");
        }

        await using (var small = await TestServer.StartAsync(directory: directory, change: Limited))
        {
            await small.MustPutAsync("/v1/agent/service/register", """{"ID":"web-new","Name":"web"}""");
            Assert.Equal(HttpStatusCode.InsufficientStorage, (await small.PutAsync("/v1/kv/a", "b")).Status);
        }

        Directory.Delete(Path.GetDirectoryName(directory)!, recursive: true);
    }

    [Fact]
    public async Task Reserve_WhileALargerStateIsReplayed_StaysWhole()
    {
        var state = new ReplicatedState(new StateStore(), "n1", null!, TimeProvider.System);
        var quota = new StateQuota(state, Quota);
        var registration = new Growth(1000, Consumer.OfService("consul"));
        for (var index = 1UL; index <= 20; index++)
        {
            var instance = new ServiceInstance { Node = "n2", Id = $"web-{index}", Name = "web", Tags = [Large] };
            state.Store.ApplyDecoded(index, new Register { Node = new Node { Name = "n2", Address = "10.0.0.2" }, Services = [instance] });

            Assert.True(await quota.TryReserveAsync(WritePriority.Essential, registration, TestContext.Current.CancellationToken));
            quota.Release(registration);
        }

        Assert.True(state.View.Usage.Live > 3 * Quota);
    }

    [Fact]
    public async Task Restore_OfASnapshotThatCannotFit_IsRefusedBeforeAnythingChanges()
    {
        await using var large = await TestServer.StartAsync();
        for (var i = 0; i < 100; i++)
            await large.MustPutAsync($"/v1/kv/app/{i}", Large);
        var snapshot = (await large.GetAsync("/v1/snapshot")).Body;
        await using var small = await StartAsync();
        var entries = small.Server.Log.Status.LastIndex;

        using var content = new ByteArrayContent(snapshot);
        using var refused = await small.Client.PutAsync("/v1/snapshot", content, TestContext.Current.CancellationToken);

        Assert.Equal(HttpStatusCode.InsufficientStorage, refused.StatusCode);
        Assert.Contains("memory limit of 64 MiB", await refused.Content.ReadAsStringAsync(TestContext.Current.CancellationToken));
        Assert.Equal(entries, small.Server.Log.Status.LastIndex);
    }

    private static ServerSettings Limited(ServerSettings settings) => settings with { Memory = new(1L << 40), ChosenQuota = Quota };

    private static Task<TestServer> StartAsync() => TestServer.StartAsync(change: settings => settings with { ChosenQuota = Quota });

    private static async Task<string> CheckAsync(TestServer server) =>
        CheckText.Of((await server.GetAsync("/v1/mesh/check")).Json, "state-size");
}
