using System.Text.RegularExpressions;
using Konsul.Mesh.EndToEnd.Tests.Deployments;
using static Konsul.Mesh.EndToEnd.Tests.Defaults.Machines;

namespace Konsul.Mesh.EndToEnd.Tests.Defaults;

/// <summary>
/// Runs the programs with the settings in each shipped deployment. The suites images, systemd and k8s-kustomize run the same files on their
/// real platforms.
/// </summary>
public sealed partial class ShippedFilesTests
{
    [Fact]
    public async Task Systemd_TheSampleServer_HasNoPortForOtherHosts()
    {
        await using var machines = await CreateAsync();
        Write(machines, "server.yaml", Walkthrough.Read("deploy/systemd/server.yaml"));

        await machines.StartServerAsync("konsul-server --config ~/server.yaml --data-dir ~/data");

        Assert.Empty(await machines.PublicPortsAsync());
    }

    [Fact]
    public async Task InitCluster_ItsServer_OpensOnlyPortsWithTls_AndRefusesStrangers()
    {
        await using var machines = await CreateAsync();
        await machines.RunAsync("konsulctl init cluster own.test --out-dir ~/init");
        var variables = File.ReadAllLines(machines.Hosts.PathOf("init/server/server.env"));
        var token = variables.Single(line => line.StartsWith("KONSUL_INITIAL", StringComparison.Ordinal)).Split('=')[1];

        await machines.StartServerAsync(
            $"env {string.Join(' ', variables)} konsul-server --config ~/init/server/server.yaml --data-dir ~/data");

        Assert.Equal(new[] { 7000, 8503 }, await machines.PublicPortsAsync());
        await machines.AssertRefusesAsync(Other, "https://own.test:8503", await machines.CreateWeakestTokenAsync(token));
    }

    [Fact]
    public async Task Kustomize_TheBasesServer_RefusesStrangers()
    {
        const string Token = "5f1d7c0e9b2a4c6d8e0f1a3b5c7d9e1f5f1d7c0e9b2a4c6d8e0f1a3b5c7d9e1f";
        await using var machines = await CreateAsync();
        var configMap = Walkthrough.Read("deploy/k8s/base/configmap.yaml");
        Write(machines, "server.yaml", configMap.Split("konsul-server.yaml: |\n")[1]);
        Assert.Contains("KONSUL_INITIAL_MANAGEMENT_TOKEN", Walkthrough.Read("deploy/k8s/base/statefulset.yaml"), StringComparison.Ordinal);

        await machines.StartServerAsync($"konsul-server --config ~/server.yaml --data-dir ~/data --initial-management-token {Token}");

        var weakest = await machines.CreateWeakestTokenAsync(Token);
        await machines.AssertRefusesAsync(Other, "http://own.test:8500", weakest);
        await machines.AssertRefusesAsync(Other, "https://own.test:8503", weakest);
    }

    [Fact]
    public async Task Compose_AfterItsSetup_RefusesStrangers_AndAdmitsItsSidecar()
    {
        await using var machines = await CreateAsync();
        var options = ServerCommand().Match(Walkthrough.Read("deploy/compose/compose.yaml")).Groups["options"].Value;
        Write(machines, "setup.sh", Walkthrough.Read("deploy/compose/setup.sh"));
        await machines.RunAsync("mkdir ~/server ~/redis ~/web ~/api");
        machines.Start($"konsul-server {options.Replace(",", "").Replace("/home/app", "~")}");

        await machines.RunAsync("env SECRETS=~ bash ~/setup.sh");

        await machines.AssertRefusesAsync(Other, "http://own.test:8500");
        await machines.RunAsync("env CONSUL_HTTP_TOKEN_FILE=~/server/token konsulctl intention create --allow web api");
        machines.Start(
            "konsul-proxy sidecar --config ~/api/sidecar.yaml --ca-cert ~/api/ca.pem --server own.test:8503 --redis 127.0.0.1:6379 "
            + "--service api --service-port 8080");
        await machines.UntilReadyAsync("9090/ready");

        // Every later "docker compose up" runs it again.
        var first = File.ReadAllText(machines.Hosts.PathOf("api/sidecar.yaml"));
        await machines.RunAsync("env SECRETS=~ bash ~/setup.sh");
        Assert.Equal(first, File.ReadAllText(machines.Hosts.PathOf("api/sidecar.yaml")));
    }

    private static void Write(Machines machines, string name, string text) => File.WriteAllText(machines.Hosts.PathOf(name), text);

    [GeneratedRegex(@"command: \[(?<options>--data-dir.*)\]")]
    private static partial Regex ServerCommand();
}
