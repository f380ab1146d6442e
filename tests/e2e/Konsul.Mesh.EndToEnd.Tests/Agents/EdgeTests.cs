using System.Net;
using System.Text;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Agents;

[Collection(nameof(AgentMesh))]
public sealed class EdgeTests(AgentMesh mesh)
{
    private const string Edge = "web0";

    [Fact]
    public async Task EdgeSite_WorksOffline_SurvivesACrash_AndDrainsInOrder()
    {
        Assert.SkipWhen(Programs.Find("mosquitto") is null || Programs.Find("mosquitto_pub") is null, "mosquitto is not installed");
        var writer = await mesh.TokenAsync("""key_prefix "site/" { policy = "write" }""");
        var devices = await mesh.TokenAsync("""service "sensor" { policy = "write" }""");
        await File.WriteAllTextAsync(mesh.Hosts.PathOf("edge.yaml"), "mode: edge\nqueue_size: 6\nmqtt:\n  enabled: true\n  qos: 1\n");
        mesh.Start(Edge, "mosquitto -p 1883");
        await mesh.StartAgentAsync(Edge, $"--config ~/edge.yaml --default-token {devices}");
        try
        {
            await DevicesAsync();
            await WritesAsync(writer);
        }
        finally
        {
            await mesh.Hosts.Network.HealAsync();
            await mesh.MustAsync(Edge, "PUT /v1/agent/leave");
            Assert.Equal(0, await mesh.Agent(Edge).WaitForExitAsync());
        }

        await mesh.UntilAsync("s0", $"GET /v1/catalog/node/{Edge}", reply => reply.Text == "null");
    }

    private async Task DevicesAsync()
    {
        await mesh.Agent(Edge).WaitForLineAsync("Subscribed to");
        await PublishAsync("t1/register", """{"name":"sensor","address":"10.1.1.1","ttl":"1h"}""");
        await mesh.UntilPassingAsync("s0", "sensor", Edge);
        var index = (await mesh.MustAsync("s0", "GET /v1/health/service/sensor")).Json[0]!["Service"]!["ModifyIndex"]!.ToString();
        await PublishAsync("t1/register", """{"name":"sensor","address":"10.1.1.1","ttl":"1h"}""");
        await PublishAsync("t2/register", """{"name":"sensor","check":{"http":"http://localhost"}}""");
        await PublishAsync("t3/register", """{"name":"bank"}""");
        await mesh.Agent(Edge).WaitForLineAsync("device t3: Permission denied");
        Assert.Contains("device t2: Unknown field", mesh.Agent(Edge).Output, StringComparison.Ordinal);
        Assert.Equal(index, (await mesh.MustAsync("s0", "GET /v1/health/service/sensor"))
            .Json.AsArray().Single()!["Service"]!["ModifyIndex"]!.ToString());

        await PublishAsync("hello", "hello", "-r");
        var device = mesh.Start(Edge, "mosquitto_sub -t konsul/devices/hello --will-topic konsul/devices/t1/will --will-qos 1");
        await device.WaitForLineAsync("hello");
        device.Send(Signal.Kill);
        await mesh.UntilPassingAsync("s0", "sensor");
        await PublishAsync("t1/heartbeat", "passing");
        await mesh.UntilPassingAsync("s0", "sensor", Edge);
    }

    private async Task WritesAsync(string token)
    {
        foreach (var key in new[] { "mine", "shared", "old" })
            await mesh.MustAsync(Edge, $"PUT /v1/kv/site/{key}", "0", token);
        await mesh.UntilAsync(Edge, "GET /v1/kv/site/?recurse&stale", r => r.Header("X-Cache") == "HIT" && r.Json.AsArray()
            .Count == 3, token);
        var index = (await mesh.MustAsync(Edge, "GET /v1/kv/site/mine", null, token)).Json[0]!["ModifyIndex"];

        await mesh.CutAsync(Edge);
        await mesh.MustAsync("s0", "PUT /v1/kv/site/shared", "cloud");
        Assert.Equal("true", (await mesh.MustAsync(Edge, $"PUT /v1/kv/site/mine?cas={index}", "1", token)).Header("X-Konsul-Queued"));
        Assert.Equal("false", (await mesh.MustAsync(Edge, $"PUT /v1/kv/site/mine?cas={index}", "lost", token)).Text);
        Assert.Equal(HttpStatusCode.Forbidden, (await mesh.SendAsync(Edge, "PUT /v1/kv/other", "1", token)).Status);
        await mesh.MustAsync(Edge, "PUT /v1/kv/site/shared", "edge", token);
        await mesh.MustAsync(Edge, "DELETE /v1/kv/site/old", null, token);
        await mesh.MustAsync(Edge, "PUT /v1/kv/site/mine", "2", token);
        await mesh.MustAsync(Edge, "PUT /v1/kv/site/new%20key", "3", token);
        await mesh.MustAsync(Edge, "PUT /v1/kv/site/last?flags=9", "4", token);
        var full = await mesh.SendAsync(Edge, "PUT /v1/kv/site/more", "5", token);
        Assert.True(
            full.Status == HttpStatusCode.InsufficientStorage && full.Text.Contains("queue is full", StringComparison.Ordinal), full.Text);

        // The broker keeps what a device sends while the agent is down.
        await mesh.KillAsync(Edge);
        await PublishAsync("t4/register", """{"name":"sensor","address":"10.1.1.4"}""");
        await mesh.StartAgainAsync(Edge);
        await mesh.UntilPassingAsync(Edge, "sensor", Edge, Edge);
        Assert.Contains(
            "10.1.1.4", await mesh.RunAsync(Edge, "dig +short @127.0.0.1 -p 8600 sensor.service.consul"), StringComparison.Ordinal);
        Assert.True(await mesh.MustAsync(Edge, "GET /v1/kv/site/mine?raw", null, token) is { Text: "2", IsStale: true });
        Assert.Equal("last=4 mine=2 new key=3 shared=edge", Listed(await mesh.MustAsync(Edge, "GET /v1/kv/site/?recurse", null, token)));

        await mesh.HealAsync(Edge);
        await mesh.UntilAsync(Edge, "GET /v1/agent/edge", reply => (int)reply.Json["Queued"]! == 0);
        var stored = await mesh.MustAsync("s0", "GET /v1/kv/site/?recurse");
        Assert.Equal("last=4 mine=2 new key=3 shared=cloud", Listed(stored));
        Assert.Equal(
            ["site/shared", "site/mine", "site/new key", "site/last"],
            stored.Json.AsArray().OrderBy(entry => (long)entry!["ModifyIndex"]!).Select(entry => (string)entry!["Key"]!));
        var conflict = Assert.Single((await mesh.MustAsync(Edge, "GET /v1/agent/edge")).Json["Conflicts"]!.AsArray())!;
        Assert.Equal(("site/shared", Convert.ToBase64String("edge"u8)), ((string)conflict["Key"]!, (string)conflict["Value"]!));
        await mesh.MustAsync(Edge, "DELETE /v1/agent/edge/conflicts");
        Assert.Empty((await mesh.MustAsync(Edge, "GET /v1/agent/edge")).Json["Conflicts"]!.AsArray());
        await mesh.UntilPassingAsync("s0", "sensor", Edge, Edge);
    }

    private static string Listed(AgentMesh.Reply reply) => string.Join(' ', reply.Json.AsArray().Select(entry =>
        $"{((string)entry!["Key"]!)[5..]}={Encoding.UTF8.GetString(Convert.FromBase64String((string)entry["Value"]!))}"));

    private Task PublishAsync(string topic, string payload, string options = "") =>
        mesh.RunAsync(Edge, $"mosquitto_pub -q 1 -t konsul/devices/{topic} -m {payload} {options}");
}
