using System.Text.Json.Nodes;
using Konsul.Mesh.EndToEnd.Tests.Deployments;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Soak;

/// <summary>A <see cref="Deployments.Deployment"/> with a node agent, a database, and apps and tokens to break.</summary>
internal sealed class WatchedMesh(Deployment deployment) : IAsyncDisposable
{
    public const string Agent = "agent";
    public const string AgentUnit = "agent-api0";
    public const string AgentAddress = "0.0.0.0:8500";
    public const string OverloadFile = "overloaded";
    public const string SlowDatabaseFile = "slow-database";

    public static readonly string[] Apps = ["app-api0", "app-api1"];

    private readonly Dictionary<string, (Guid Accessor, Guid Secret)> _tokens = [];

    public Deployment Deployment => deployment;

    public Hosts Hosts => deployment.Hosts;

    public async Task StartAsync()
    {
        deployment.Launch = (unit, host, command) =>
            Hosts.Start(host, Deployment.Servers.Contains(unit) ? $"{command} --backup-dir ~/backups --backup-interval 5s" : command, unit);
        await deployment.StartServersAsync("raft");
        await CallAsync(HttpMethod.Put, "/v1/config", new { Kind = "service-defaults", Name = "api", Protocol = "http" });
        await Task.WhenAll(((string[])["web", "api", "db", Agent]).Select(CreateTokenAsync));

        var source = Path.Combine(Programs.Root, "tests/e2e/Konsul.Mesh.EndToEnd.Tests/Soak/one_worker_app.py");
        File.Copy(source, Hosts.PathOf("app.py"));
        foreach (var app in Apps)
            deployment.Start(app, Deployment.HostOf(app), $"python3 ~/app.py ~/{OverloadFile} ~/{app}-fails ~/{SlowDatabaseFile}");
        Hosts.StartApp("web0", "proxy_buffering off; proxy_pass http://127.0.0.1:9001");
        foreach (var host in Deployment.Workloads)
        {
            var service = host[..^1];
            deployment.Start(host, host, $"konsul-proxy sidecar --service {service} --service-port 8080 --protocol http "
                + $"{OptionsOf(service)} --admin-addr 0.0.0.0:9090 --drain-timeout 3s "
                + $"--cache-dir ~/cache-{host} {(service == "web" ? "--upstream api:9001" : "--upstream db:9002")}");
        }

        await deployment.SetIntentionAsync("api", "db", "allow");
        deployment.Start("database-api0", "api0", $"python3 ~/app.py - - ~/{SlowDatabaseFile} database");
        deployment.Start("db-api0", "api0", $"konsul-proxy sidecar --service db --service-port 5432 {OptionsOf("db")} "
            + "--admin-addr 127.0.0.1:0 --agent-addr 127.0.0.1:0 --outbound-addr 127.0.0.1:0");

        deployment.Start(
            AgentUnit, "api0", $"konsul-proxy agent --node vm --agent-addr {AgentAddress} --cache-dir ~/cache-{Agent} {OptionsOf(Agent)}");
        await deployment.UntilServingAsync();
    }

    public Task<string> CallAsync(HttpMethod method, string path, object? body = null) => deployment.CallAsync("s0", method, path, body);

    /// <summary>A user's token has the same secret each time.</summary>
    public Task CreateTokenAsync(string user)
    {
        lock (_tokens)
            _tokens.TryAdd(user, (Guid.NewGuid(), Guid.NewGuid()));
        return CallAsync(HttpMethod.Put, "/v1/acl/token", UsualToken(user));
    }

    public Task DeleteTokenAsync(string user) => CallAsync(HttpMethod.Delete, $"/v1/acl/token/{_tokens[user].Accessor}");

    public async Task NarrowTokenAsync(string user, string rules)
    {
        var policy = $"narrow-{Guid.NewGuid():N}";
        await CallAsync(HttpMethod.Put, "/v1/acl/policy", new { Name = policy, Rules = rules });
        await CallAsync(HttpMethod.Put, $"/v1/acl/token/{_tokens[user].Accessor}", new { Policies = new[] { new { Name = policy } } });
    }

    public Task RestoreTokenAsync(string user) => CallAsync(HttpMethod.Put, $"/v1/acl/token/{_tokens[user].Accessor}", UsualToken(user));

    /// <summary>Runs a command as root on a host.</summary>
    public async Task RunAsync(string host, string command)
    {
        var process = Hosts.Start(host, command, asRoot: true);
        Assert.True(await process.WaitForExitAsync() == 0, $"{command}: {process.Output}");
    }

    /// <summary>Asks s0, which no fault touches.</summary>
    /// <returns>Whether it passes, and each finding with its check, its details and its fix.</returns>
    public async Task<(bool Passes, List<string> Findings)> CheckAsync()
    {
        using var client = Hosts.Client("s0", 8500);
        client.DefaultRequestHeaders.Add("X-Consul-Token", Deployment.RootToken);
        var report = JsonNode.Parse(await client.GetStringAsync("/v1/mesh/check"))!;
        var findings =
            from check in report["Checks"]!.AsArray()
            from finding in check["Findings"]!.AsArray()
            where !$"{finding["Subject"]}".StartsWith("marker-", StringComparison.Ordinal)
            let details = string.Join(' ', finding["Details"]!.AsArray().Select(detail => (string?)detail))
            select $"{check["ID"]} {finding["Status"]} {finding["Subject"]}: {finding["Message"]} {details} {finding["Fix"]}";
        return ((bool)report["Success"]!, [.. findings]);
    }

    public ValueTask DisposeAsync() => deployment.DisposeAsync();

    private string OptionsOf(string user) => $"--server s0.test:8503,s1.test:8503,s2.test:8503 --token {_tokens[user].Secret}";

    private object UsualToken(string user) => new
    {
        AccessorID = _tokens[user].Accessor,
        SecretID = _tokens[user].Secret,
        Policies = Array.Empty<object>(),
        ServiceIdentities = user == Agent ? [] : new[] { new { ServiceName = user } },
        NodeIdentities = user == Agent ? new[] { new { NodeName = "vm", Datacenter = "dc1" } } : [],
    };
}
