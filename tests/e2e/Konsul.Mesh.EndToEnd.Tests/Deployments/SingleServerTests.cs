using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Deployments;

/// <summary>Unprivileged programs under the conditions of ordinary machines.</summary>
public sealed class SingleServerTests
{
    private const string Server = "konsul-server --data-dir ~/data --insecure-no-acl --default-intention-policy allow";
    private const string Sidecar = "konsul-proxy sidecar --server control.test:8503 --insecure-trust-first-server "
        + "--admin-addr 0.0.0.0:9090 --admin-allow-read-from 0.0.0.0/0";

    [Fact]
    public async Task Names_LateChangingAndWithDeadRecords_AreFollowed_AndTheFirstRequestSucceeds()
    {
        await using var hosts = await TestHosts.CreateAsync("s0", "api", "web", "dead", "moved");
        await hosts.Network.CutAsync(Link.Around(3, 5));
        var server = hosts.Start("s0", $"{Server} --node-id one --http-addr s0.test:8500");
        hosts.StartApp("api", "return 200 api");
        hosts.StartApp("web", "proxy_pass http://127.0.0.1:9001");
        hosts.SetRecords("api.test", "fd00::1", hosts["dead"].Address, hosts["api"].Address);
        var web = hosts.Start("web", $"{Sidecar} --service web --service-port 8080 --upstream api:9001");
        await UntilAsync(hosts, "s0", 8500, "/health/ready", "ready");
        using var http = hosts.Client("s0", 8500);
        var api = new { Name = "api", Address = "api.test", Port = 8080, Connect = new { SidecarService = new { Checks = Array.Empty<int>() } } };
        (await http.PutAsJsonAsync("/v1/agent/service/register", api)).EnsureSuccessStatusCode();
        hosts.Start("api", $"{Sidecar} --sidecar-for api");
        await web.WaitForLineAsync("Cannot determine the local address");

        hosts.SetRecords("control.test", "fd00::1", hosts["dead"].Address, hosts["s0"].Address);
        await UntilAsync(hosts, "api", 9090, "/ready", "ready");
        await UntilAsync(hosts, "web", 9090, "/clusters", "one/api");
        using var client = hosts.Client("web", 8080);
        Assert.Equal("api", await client.GetStringAsync("/"));

        server.Send(Signal.Kill);
        await server.WaitForExitAsync();
        hosts.Start("moved", $"{Server} --node-id one");
        hosts.SetRecords("control.test", hosts["moved"].Address);
        await UntilAsync(hosts, "moved", 8500, "/v1/mesh/proxies", "api-sidecar-proxy");
        await UntilAsync(hosts, "moved", 8500, "/v1/mesh/proxies", "8080-sidecar-proxy");
    }

    [Fact]
    public async Task Leaf_ExpiresWhileTheServerIsDown_NotReadyButLive_ThenServesAgain()
    {
        await using var hosts = await TestHosts.CreateAsync("control", "api", "web");
        var server = hosts.Start("control", $"{Server} --leaf-ttl 10s");
        hosts.StartApp("api", "return 200 api");
        hosts.StartApp("web", "proxy_pass http://127.0.0.1:9001");
        hosts.Start("api", $"{Sidecar} --service api --service-port 8080");
        hosts.Start("web", $"{Sidecar} --service web --service-port 8080 --upstream api:9001");
        await UntilAsync(hosts, "web", 8080, "/", "api");

        server.Send(Signal.Kill);
        foreach (var host in new[] { "api", "web" })
        {
            await UntilAsync(hosts, host, 9090, "/ready", "expired", HttpStatusCode.ServiceUnavailable);
            await UntilAsync(hosts, host, 9090, "/healthz", "alive");
        }

        hosts.Start("control", $"{Server} --leaf-ttl 10s");
        await UntilAsync(hosts, "control", 8500, "/health/ready", "ready");
        var took = await UntilAsync(hosts, "api", 9090, "/ready", "ready") + await UntilAsync(hosts, "web", 9090, "/ready", "ready")
            + await UntilAsync(hosts, "web", 8080, "/", "api");
        TestContext.Current.TestOutputHelper!.WriteLine($"serving again after {took.TotalSeconds:0.0} s");
    }

    [Fact]
    public async Task Listeners_FloodedBeyondTheDescriptorLimit_RejectTheExcessAndRecover()
    {
        await using var hosts = await TestHosts.CreateAsync("control", "web");
        var server = hosts.Start("control", $"prlimit --nofile=1024 {Server} --etcd-addr 0.0.0.0:2379 --http-max-conns-per-client 0 "
            + "--raft-addr 0.0.0.0:7000");
        await UntilAsync(hosts, "control", 8500, "/health/ready", "ready");
        foreach (var port in new[] { 8503, 8600, 7000, 2379 })
            await FloodAsync(hosts["control"], port, () => UntilAsync(hosts, "control", 8500, "/v1/catalog/nodes", "control"));
        await FloodAsync(hosts["control"], 8500, () => server.WaitForLineAsync("8500: the open file limit"));
        await UntilAsync(hosts, "control", 8500, "/metrics", "limit=\"file_descriptors\"");

        hosts.StartApp("web", "return 200 web");
        var proxy = hosts.Start("web", $"prlimit --nofile=512 {Sidecar} --service web --service-port 8080");
        await UntilAsync(hosts, "web", 9090, "/ready", "ready");
        await FloodAsync(hosts["web"], 21000, () => UntilAsync(hosts, "web", 9090, "/healthz", "alive"));
        await UntilAsync(hosts, "control", 8500, "/v1/health/connect/web?passing", "web");
        Assert.DoesNotContain("Too many open files", server.Output + proxy.Output, StringComparison.Ordinal);
    }

    private static async Task FloodAsync(Site site, int port, Func<Task> meanwhile)
    {
        var sockets = Enumerable.Range(0, 1000).Select(_ => new Socket(SocketType.Stream, ProtocolType.Tcp)).ToList();
        try
        {
            foreach (var socket in sockets)
                await socket.ConnectAsync(IPAddress.Parse(site.Address), port).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await meanwhile();
        }
        finally
        {
            sockets.ForEach(s => s.Dispose());
        }
    }

    private static Task<TimeSpan> UntilAsync(Hosts hosts, string host, int port, string path, string text, HttpStatusCode status = HttpStatusCode.OK) =>
        Deployment.UntilAsync($"{host}:{port}{path} has {text}", async () =>
        {
            using var client = hosts.Client(host, port);
            using var response = await client.GetAsync(path);
            Assert.Contains(text, await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
            Assert.Equal(status, response.StatusCode);
        });
}
