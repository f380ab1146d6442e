using System.Security.Cryptography;
using Konsul.Mesh.EndToEnd.Tests.Deployments;
using Konsul.Mesh.Releases;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Upgrades;

/// <summary>Upgrades two datacenters, one process at a time, while web in dc1 calls api in dc2 through both mesh gateways.</summary>
public sealed class FederationUpgradeTests
{
    [Theory]
    [InlineData("s1 web s2 gateway1 gateway2 api")]
    [InlineData("s2 gateway2 api s1 gateway1 web")]
    public async Task RollingUpgrade_FromThePreviousRelease_CallsAndReplicationWorkAfterEachStep(string order)
    {
        var previous = PreviousRelease.Folder;
        await using var hosts = await TestHosts.CreateAsync("s1", "s2", "gateway1", "gateway2", "api", "web");
        (var current, hosts.Dist) = (hosts.Dist, previous);
        hosts.OpensProxies = true;
        await File.WriteAllTextAsync(hosts.PathOf("kek"), Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)));

        // As the upgrade guide says, the variable is set beforehand. The previous release would refuse the flag.
        string Server(string host) => $"env KONSUL_INSECURE_NO_ACL=true konsul-server --data-dir ~/{host} "
            + "--ca-kek-file ~/kek --join-token 0123456789abcdef "
            + $"--advertise-addr {hosts[host].Address} --primary-datacenter dc1 --default-intention-policy allow --drain-timeout 1s";
        string Proxy(string host, string server) =>
            $"--server {hosts[server].At(8503)} --service-address {hosts[host].Address} --admin-addr 0.0.0.0:9090 --drain-timeout 1s";
        var commands = new Dictionary<string, string>
        {
            ["s1"] = Server("s1"),
            ["s2"] = $"{Server("s2")} --datacenter dc2 --retry-join-wan {hosts["s1"].At(8503)}",
            ["gateway1"] = $"konsul-proxy gateway --kind mesh --service border {Proxy("gateway1", "s1")}",
            ["gateway2"] = $"konsul-proxy gateway --kind mesh --service border {Proxy("gateway2", "s2")}",
            ["api"] = $"konsul-proxy sidecar --service api --service-port 8080 {Proxy("api", "s2")}",
            ["web"] = $"konsul-proxy sidecar --service web --service-port 8080 --upstream api:9001:dc2 {Proxy("web", "s1")}",
        };
        var running = commands.ToDictionary(c => c.Key, c => hosts.Start(c.Key, c.Value));
        hosts.StartApp("api", "return 200 api");
        hosts.StartApp("web", "proxy_pass http://127.0.0.1:9001");

        // Only the gateways lead from web to api.
        await hosts.Network.CutAsync([new(5, 4), new(5, 3), new(2, 4)]);
        using HttpClient primary = hosts.Client("s1", 8500), secondary = hosts.Client("s2", 8500), web = hosts.Client("web", 8080);
        await UntilServingAsync("start");

        hosts.Dist = current;
        foreach (var unit in order.Split(' '))
        {
            running[unit].Send(Signal.Terminate);
            await running[unit].WaitForExitAsync();
            running[unit] = hosts.Start(unit, commands[unit]);
            await UntilServingAsync(unit);
        }

        Task UntilServingAsync(string step) => Deployment.UntilAsync($"all serve after {step}", async () =>
        {
            running.Values.ToList().ForEach(process => process.ThrowIfEnded());
            var entry = $$"""{"Kind":"proxy-defaults","Name":"global","MeshGateway":{"Mode":"local"},"Meta":{"step":"after-{{step}}"} }""";
            (await secondary.PutAsync("/v1/config", new StringContent(entry))).EnsureSuccessStatusCode();
            Assert.Contains($"after-{step}", await secondary.GetStringAsync("/v1/config/proxy-defaults/global"), StringComparison.Ordinal);
            Assert.Contains("api", await primary.GetStringAsync("/v1/health/service/api?passing&dc=dc2"), StringComparison.Ordinal);
            for (var i = 0; i < 10; i++)
                Assert.Equal("api", await web.GetStringAsync("/"));
        });
    }
}
