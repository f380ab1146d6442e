using System.Net;
using System.Text.Json;
using Konsul.Mesh.Api.Features.NodeAgents;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Tests.Features.Federation;
using Konsul.Mesh.Server.Tests.Functional;

using static Konsul.Mesh.Server.Tests.Features.Quota.QuotaFiller;

namespace Konsul.Mesh.Server.Tests.Features.Quota;

/// <summary>An agent or the primary sends changes together. One that does not fit must not hold back the others.</summary>
public sealed class RelayedWriteTests
{
    private const long Quota = 4 << 20;

    [Fact]
    public async Task FullSecondary_ReplicatesDeletionsAndDenials_AndTheRestOnceThereIsRoom()
    {
        await using var datacenters = await Datacenters.StartAsync(2, s => s.Datacenter == "dc2" ? s with { ChosenQuota = Quota } : s);
        var (primary, secondary) = (datacenters[1], datacenters[2]);
        await primary.MustPutAsync("/v1/kv/old?global", "small");
        await primary.MustPutAsync("/v1/config", """{"Kind":"service-defaults","Name":"old"}""");
        await secondary.UntilAsync("/v1/kv/old?global&stale", Exists);
        await secondary.UntilAsync("/v1/config/service-defaults/old?stale", Exists);
        await FillWithKeysAsync(secondary);
        await FillAsync(secondary, i => $"/v1/kv/small/{i}", _ => "");

        await primary.MustPutAsync("/v1/kv/new?global", Large);
        await primary.MustPutAsync("/v1/config", $$$"""{"Kind":"service-defaults","Name":"new","Meta":{"m":"{{{Large[..500]}}}"}}""");
        await primary.SendAsync("DELETE", "/v1/kv/old?global");
        await primary.SendAsync("DELETE", "/v1/config/service-defaults/old");
        await primary.MustPutAsync("/v1/connect/intentions/exact?source=web&destination=db", """{"Action":"deny"}""");

        await secondary.UntilAsync("/v1/config/service-intentions/db?stale", Exists);
        await secondary.UntilAsync("/v1/config/service-defaults/old?stale", reply => !Exists(reply));
        await secondary.UntilAsync("/v1/kv/old?global&stale", reply => !Exists(reply));
        Assert.False(Exists(await secondary.GetAsync("/v1/kv/new?global&stale")));
        await secondary.SendAsync("DELETE", "/v1/kv/app/?recurse");
        await secondary.UntilAsync("/v1/kv/new?global&stale", Exists);
        await secondary.UntilAsync("/v1/config/service-defaults/new?stale", Exists);

        static bool Exists(Reply reply) => reply.Status == HttpStatusCode.OK;
    }

    [Fact]
    public async Task FullSecondary_CanBecomeThePrimary()
    {
        await using var datacenters = await Datacenters.StartAsync(2, s => s.Datacenter == "dc2" ? s with { ChosenQuota = Quota } : s);
        var secondary = datacenters[2];
        await datacenters[1].MustPutAsync("/v1/kv/shared?global", Large);
        await secondary.UntilAsync("/v1/kv/shared?global&stale", reply => reply.Status == HttpStatusCode.OK);
        await FillWithKeysAsync(secondary);
        await FillAsync(secondary, i => $"/v1/kv/small/{i}", _ => "");
        await datacenters.StopAsync(1);

        var failover = await datacenters.FailOverAsync(2, "&force");

        Assert.True(failover.Status == HttpStatusCode.OK, failover.Text);
        Assert.Equal(Large, (await secondary.GetAsync("/v1/kv/shared?raw")).Text);
    }

    [Fact]
    public async Task AgentSync_WithANodeThatDoesNotFit_StillChangesHealthAndDeregisters()
    {
        await using var server = await TestServer.StartAsync(change: settings => settings with { ChosenQuota = Quota });
        Dictionary<string, string> meta = new() { [AgentNodes.MetaKey] = "1", [AgentNodes.VersionKey] = "0.5.0" };
        var heartbeat = new SyncRequest("vm", Guid.NewGuid().ToString(), "10.0.0.1", meta, "");
        await SyncAsync(heartbeat);
        await server.MustPutAsync("/v1/catalog/register", """
            {"Node":"vm","Address":"10.0.0.1","SkipNodeUpdate":true,"Service":{"Service":"web"},
             "Check":{"CheckID":"disk","Name":"disk","Status":"passing"}}
            """);
        await FillWithKeysAsync(server);
        await FillAsync(server, _ => "/v1/catalog/register", i => $$$"""
            {"Node":"vm","Address":"10.0.0.1","SkipNodeUpdate":true,"Check":{"Name":"c{{{i}}}","Notes":"{{{Large[..500]}}}"}}
            """);

        await SyncAsync(heartbeat with
        {
            Meta = Enumerable.Range(0, 60).ToDictionary(i => $"key{i}", _ => Large[..500]).Concat(meta).ToDictionary(),
            Updates = [new CheckResult("disk", CheckStatus.Critical, "full")],
            RemoveServices = ["web"],
        });

        var catalog = server.Server.State.Catalog;
        Assert.DoesNotContain("key0", catalog.Node("vm")!.Meta.Keys);
        Assert.Equal(CheckStatus.Critical, catalog.Check("vm", "disk")!.Status);
        Assert.Null(catalog.Instance("vm", "web"));

        Task SyncAsync(SyncRequest request) =>
            server.MustPutAsync(AgentProtocol.SyncPath, JsonSerializer.Serialize(request, AgentProtocol.Default.SyncRequest));
    }
}
