using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.EndToEnd.Tests.Deployments;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Agents;

/// <summary>Three servers with ACLs, node agents on api0 and api1, and web0 without one. The tests take turns.</summary>
public sealed class AgentMesh : IAsyncLifetime
{
    public const string Root = Deployment.RootToken;

    private readonly Dictionary<string, (string Command, ProgramProcess Process)> _agents = [];
    private Deployment? _deployment;

    public Hosts Hosts => Deployment.Hosts;

    internal Deployment Deployment
    {
        get
        {
            Assert.SkipWhen(_deployment is null, "network namespaces are not available");
            return _deployment!;
        }
    }

    public async ValueTask InitializeAsync()
    {
        if (await NetworkNamespaces.WhyNotAsync() is not null)
            return;
        _deployment = await Deployment.CreateAsync();
        await _deployment.StartServersAsync("raft");
        await MustAsync("s0", "PUT /v1/agent/token/dns", new { Token = Root });
        await MustAsync("s1", "PUT /v1/agent/token/dns", new { Token = Root });
        await MustAsync("s2", "PUT /v1/agent/token/dns", new { Token = Root });

        // api1 is set up as a Consul client would be.
        Directory.CreateDirectory(Hosts.PathOf("consul.d"));
        await File.WriteAllTextAsync(Hosts.PathOf("consul.d/client.hcl"), $$"""
            datacenter  = "dc1"
            data_dir    = "{{Hosts.PathOf("consul-data")}}"
            client_addr = "0.0.0.0"
            retry_join  = ["s0.test", "s1.test:8301", "s2.test"]
            encrypt     = "pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s="
            node_meta { rack = "r1" }
            acl {
              enabled = true
              default_policy = "deny"
              tokens { agent = "{{await NodeTokenAsync("api1")}}" }
            }
            service {
              name  = "declared"
              port  = 8500
              token = "{{await TokenAsync("service \"declared\" { policy = \"write\" }")}}"
              check { tcp = "127.0.0.1:8500" interval = "1s" }
            }
            """);
        await Task.WhenAll(StartAgentAsync("api0", ""), LaunchAsync("api1", "konsul-proxy agent -config-dir ~/consul.d"));
    }

    public ValueTask DisposeAsync() => _deployment?.DisposeAsync() ?? default;

    public async Task StartAgentAsync(string host, string options) => await LaunchAsync(
        host,
        $"konsul-proxy agent --server s0.test,s1.test,s2.test --agent-addr 0.0.0.0:8500 --cache-dir ~/agent-{host} "
        + $"--token {await NodeTokenAsync(host)} {options}");

    public async Task KillAsync(string host)
    {
        _agents[host].Process.ThrowIfEnded();
        _agents[host].Process.Send(Signal.Kill);
        await _agents[host].Process.WaitForExitAsync();
    }

    public Task StartAgainAsync(string host) => LaunchAsync(host, _agents[host].Command);

    public ProgramProcess Agent(string host) => _agents[host].Process;

    /// <summary>Drops every packet between a host and the servers, and waits until its agent has noticed.</summary>
    public async Task CutAsync(string host)
    {
        var names = Hosts.Names.ToList();
        await Hosts.Network.CutAsync(Deployment.Servers.SelectMany(server => Link.Between(names.IndexOf(host), names.IndexOf(server))));
        await UntilAsync(host, "GET /health", reply => reply.Status == HttpStatusCode.ServiceUnavailable);
    }

    public async Task HealAsync(string host)
    {
        await Hosts.Network.HealAsync();
        await UntilAsync(host, "GET /health", reply => reply.Status == HttpStatusCode.OK);
    }

    public async Task<string> TokenAsync(string rules)
    {
        var policy = (await MustAsync("s0", "PUT /v1/acl/policy", new { Name = $"p{Guid.NewGuid():N}", Rules = rules })).Json;
        return await CreateTokenAsync(new { Policies = new[] { new { ID = (string)policy["ID"]! } } });
    }

    /// <param name="request">A method and a target.</param>
    /// <param name="body">Text, or an object for JSON.</param>
    public async Task<Reply> SendAsync(string host, string request, object? body = null, string token = Root)
    {
        using var client = Hosts.Client(host, 8500);
        using var message = new HttpRequestMessage(new HttpMethod(request.Split(' ')[0]), request.Split(' ')[1])
        {
            Content = body is null ? null : body is string text ? new StringContent(text) : JsonContent.Create(body),
        };
        message.Headers.Add("X-Consul-Token", token);
        using var response = await client.SendAsync(message);
        return new Reply(response.StatusCode, await response.Content.ReadAsStringAsync(), response.Headers);
    }

    public async Task<Reply> MustAsync(string host, string request, object? body = null, string token = Root)
    {
        var reply = await SendAsync(host, request, body, token);
        Assert.True(reply.Status == HttpStatusCode.OK, $"{request} at {host}: {reply}");
        return reply;
    }

    public Task UntilAsync(string host, string request, Func<Reply, bool> holds, string token = Root) => Deployment.UntilAsync(
        $"{request} at {host}", async () => Assert.True(await SendAsync(host, request, null, token) is var r && holds(r), $"{r}"));

    /// <summary>Waits until exactly these nodes have a passing instance.</summary>
    public Task UntilPassingAsync(string host, string service, params string[] nodes) =>
        UntilAsync(host, $"GET /v1/health/service/{service}?passing", reply => reply.Nodes.SequenceEqual(nodes));

    /// <summary>Copies a third-party program to where the hosts' user can run it, or skips the test.</summary>
    public void Install(string tool)
    {
        Assert.SkipWhen(Programs.FindInstalled(tool) is null, $"{tool} is not installed");
        if (!File.Exists(Hosts.PathOf(tool)))
            File.Copy(Programs.FindInstalled(tool)!, Hosts.PathOf(tool));
    }

    public ProgramProcess Start(string host, string command) =>
        Hosts.Start(host, $"env CHECKPOINT_DISABLE=1 CONSUL_HTTP_TOKEN={Root} {command}", string.Join(' ', command.Split(' ').Take(2)));

    public async Task<string> RunAsync(string host, string command, int code = 0)
    {
        var process = Start(host, command);
        Assert.True(await process.WaitForExitAsync() == code, $"{command} exited with {process.ExitCode}: {process.Output}");
        return process.Output;
    }

    private Task<string> NodeTokenAsync(string host) =>
        CreateTokenAsync(new { NodeIdentities = new[] { new { NodeName = host, Datacenter = "dc1" } } });

    private async Task<string> CreateTokenAsync(object grants)
    {
        var secret = (string)(await MustAsync("s0", "PUT /v1/acl/token", grants)).Json["SecretID"]!;
        foreach (var server in Deployment.Servers)
            await MustAsync(server, "GET /v1/catalog/nodes?consistent");
        return secret;
    }

    private Task LaunchAsync(string host, string command)
    {
        lock (_agents)
            _agents[host] = (command, Hosts.Start(host, command));
        return UntilAsync(host, "GET /v1/agent/self", reply => reply.Status == HttpStatusCode.OK);
    }

    public sealed record Reply(HttpStatusCode Status, string Text, System.Net.Http.Headers.HttpResponseHeaders Headers)
    {
        public JsonNode Json => JsonNode.Parse(Text)!;

        public bool IsStale => Headers.Contains("X-Konsul-Stale");

        public IEnumerable<string> Nodes => Json.AsArray().Select(entry => (string)entry!["Node"]!["Node"]!).Order();

        public override string ToString() => $"{(int)Status} {Text}";

        public string Header(string name) => Headers.TryGetValues(name, out var values) ? values.Single() : "";
    }
}

[CollectionDefinition(nameof(AgentMesh))]
public sealed class AgentMeshCollection : ICollectionFixture<AgentMesh>;
