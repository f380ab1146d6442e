using System.Collections.Immutable;
using System.Net;
using System.Text;
using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Tests.Features.Login.Oidc;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Kv;
using Konsul.Mesh.State.Peerings;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Acl.Matrix;

/// <summary>
/// A default-deny server with the victim tenant <c>shop</c>. By default its clock stands still, so only requests write to the log.
/// </summary>
internal sealed class VictimServer : IAsyncDisposable
{
    public static readonly string[] ReservedNamespaces =
        ["konsul.reserved.system", "konsul.reserved.secrets", "konsul.reserved.copy.shop", "konsul-internal"];

    private static readonly string[] VictimPaths =
    [
        "/v1/health/service/till?", "/v1/health/connect/till?", "/v1/health/ingress/till?", "/v1/catalog/services?", "/v1/kv/?recurse&",
        "/v1/health/state/any?", "/v1/session/list?", "/v1/connect/intentions?", "/v1/config/service-defaults?", "/v1/query?",
        "/v1/discovery-chain/till?", "/v1/peering/east?",
    ];

    private readonly List<string> _violations = [];
    private readonly MockProvider _provider = new() { ClientSecret = Marks.Reserved };
    private string _victim = "";

    public AclServer Acl { get; } = new();

    public HostPort WanAddress { get; } = new("127.0.0.1", FreePorts.Next());

    public Dictionary<string, string> Ids { get; } = [];

    public Principal[] Principals { get; private set; } = [];

    public static async Task<VictimServer> StartAsync(TimeProvider? time = null)
    {
        var victim = new VictimServer();
        victim.Acl.Server = await TestServer.StartAsync(
            time ?? new ManualTimeProvider(),
            change: s => s with
            {
                ManagementToken = AclServer.Root,
                Dns = DnsTests.Options,
                EtcdAddress = new("127.0.0.1", 0),
                Wan = victim.WanAddress,
                DefaultIntention = Model.Intentions.IntentionAction.Deny,
            });
        await victim.PlantAsync();
        await victim.CreatePrincipalsAsync();
        victim._victim = await victim.DescribeVictimAsync();
        return victim;
    }

    /// <summary>Runs one cell of the matrix and records what it leaked or changed.</summary>
    public async Task CheckAsync(Principal principal, string request, Func<Task<(bool Succeeded, byte[] Response)>> send)
    {
        var (server, changes) = (Acl.Server.Server, 0);
        void Count(State.StateChange change) => changes++;
        var before = server.StateIndex;
        server.Store.Changed += Count;
        var (succeeded, response) = await send();
        server.Store.Changed -= Count;
        foreach (var mark in Marks.In(response).Except(principal.MayRead))
            _violations.Add($"{principal.Name} reads {mark}: {request}");
        if (server.StateIndex == before)
            return;
        if (!succeeded || principal.Home is null || changes == 0)
            _violations.Add($"{principal.Name} adds a log entry: {request}");
        var now = await DescribeVictimAsync();
        if (now != _victim)
            _violations.Add($"{principal.Name} changes the victim: {request}");
        _victim = now;
    }

    public void AssertNoViolation() => Assert.True(_violations.Count == 0, string.Join('\n', _violations));

    public Task SetDnsTokenAsync(string? token) => Acl.MustAsync("PUT", "/v1/agent/token/dns", $$"""{"Token":"{{token}}"}""");

    public async ValueTask DisposeAsync()
    {
        await Acl.DisposeAsync();
        await _provider.DisposeAsync();
    }

    private async Task PlantAsync()
    {
        await PutAsync("/v1/catalog/register?", """
            {"Node":"node-1","SkipNodeUpdate":true,"Service":{"Service":"till","Address":"mark-catalog.test","Port":80},
             "Checks":[{"Name":"alive","ServiceID":"till","Status":"passing","Output":"mark-catalog","Definition":
               {"HTTP":"http://till.test/?k=mark-credential","Header":{"Authorization":["mark-credential"]},"Body":"mark-credential"}},
              {"Name":"disk","Status":"passing","Definition":{"ScriptArgs":["probe","mark-credential"]}}]}
            """);
        await PutAsync("/v1/catalog/register?", """
            {"Node":"host-1","Address":"192.0.2.1","Service":{"Service":"till-proxy","Kind":"connect-proxy","Port":21000,
             "Tags":["mark-catalog"],"Proxy":{"DestinationServiceName":"till","Mode":"transparent","Upstreams":[
               {"DestinationName":"mark-catalog","LocalBindPort":1},
               {"DestinationName":"far","Datacenter":"dc2","LocalBindPort":2,"MeshGateway":{"Mode":"local"}}]}}}
            """);
        await PutAsync("/v1/catalog/register?", """
            {"Node":"mark-catalog.shop","Address":"192.0.2.2","NodeMeta":{"konsul-pod-namespace":"shop"},
             "Service":{"Service":"mark-catalog","Port":80,"Connect":{"Native":true}}}
            """);
        await PutAsync("/v1/catalog/register?", $$"""
            {"Node":"mark-held","Address":"192.0.2.3",
             "Service":{"Service":"till","Port":80,"Connect":{"Native":true},
             "Meta":{"konsul-version":"mark-catalog","konsul-guard":"30m"} },
             "Check":{"CheckID":"held","Name":"held","ServiceID":"till","Status":"critical","Output":"{{GuardedVersions.HeldOutput}}"} }
            """);

        // The abort conflicts if the leader begins the version's trial at the same moment.
        const string Abort = "/v1/mesh/versions?service=shop/till&version=mark-catalog&action=abort";
        if ((await Acl.AsAsync(AclServer.Root, "POST", Abort, null)).Status == HttpStatusCode.Conflict)
            await Acl.MustAsync("POST", Abort);
        await PutAsync("/v1/config?revision-name=opening&", """
            {"Kind":"service-defaults","Name":"till","Protocol":"http","Meta":{"m":"mark-config"}}
            """);
        await PutAsync("/v1/connect/intentions/exact?source=*/*&destination=till&", """{"Action":"deny","Description":"mark-intention"}""");
        Ids["{rollout}"] = (await Acl.MustAsync("POST", "/v1/mesh/rollouts?ns=shop", """
            {"RevisionName":"mark-config","Duration":"30m",
             "Entries":[{"Kind":"service-defaults","Name":"till","Protocol":"http","Meta":{"n":"mark-config"}}]}
            """)).Json.Text("ID");
        await PutAsync("/v1/kv/till?", "mark-keyvalue");
        await Acl.MustAsync("PUT", "/v1/secret/data/shop/till", """{"data":{"password":"mark-secret"}}""");
        await Acl.MustAsync("PUT", "/v1/kv/reference", "secret://shop/till#password");
        await Acl.MustAsync("POST", "/v3/lease/grant?ns=shop", """{"ID":"7","TTL":"3600"}""");
        Ids["{session}"] = (await PutAsync("/v1/session/create?", """{"Name":"mark-session"}""")).Json.Text("ID");
        Ids["{intention}"] = (await Acl.MustAsync("GET", "/v1/connect/intentions?ns=shop")).Json[0].Text("ID");
        Ids["{token}"] = (await Acl.MustAsync("GET", "/v1/acl/token/self")).Json.Text("AccessorID");
        Ids["{query}"] = (await Acl.MustAsync("POST", "/v1/query?ns=shop", """
            {"Name":"till","Service":{"Service":"till","IgnoreCheckIDs":["mark-query"]}}
            """)).Json.Text("ID");
        foreach (var ns in ReservedNamespaces)
        {
            var key = new KvSet { Key = NamespacedKey.Of(ns, "till"), Value = Encoding.ASCII.GetBytes(Marks.Reserved) };
            await Acl.Server.Server.Log.ProposeAsync(CommandCodec.Encode(key));
        }

        await _provider.StartAsync();
        await Acl.MustAsync("PUT", "/v1/acl/auth-method", $$"""{"Name":"sso","Type":"oidc","Config":{{_provider.Config()}}}""");
        await PlantImportAsync();
        await SetDnsTokenAsync(AclServer.Root);
    }

    private async Task PlantImportAsync()
    {
        using var certs = new CertFactory();
        var mesh = new PeerMesh($"{certs.TrustDomain}", "dc1", certs.Bundle.Roots, []);
        var instance = new ImportedInstance(
            "far", "till", "mark-catalog.test", 80, default, 1, ["mark-catalog"], ImmutableSortedDictionary<string, string>.Empty);
        State.Commands.Command[] commands =
        [
            new SetPeering
            {
                Peering = new() { Name = "east", Id = "mark-config", Salt = Marks.Reserved, Secret = Marks.Reserved, Mesh = mesh },
            },
            new UpdateImports
            {
                Peer = "east", Session = "", Services = [new() { Peer = "east", Name = "shop/till", Instances = [instance] }],
            },
        ];
        foreach (var command in commands)
            await Acl.Server.Server.Log.ProposeAsync(CommandCodec.Encode(command));
    }

    private async Task CreatePrincipalsAsync() => Principals =
    [
        new("anonymous", null, null),
        new("a service identity", await Acl.IdentityAsync("other/web"), "other"),
        new("a tenant's administrator", await Acl.TokenAsync("""
            node_prefix "" { policy = "read" }
            namespace "other" {
              service_prefix "" { policy = "write" intentions = "write" }
              key_prefix "" { policy = "write" }
              session_prefix "" { policy = "write" }
            }
            """), "other"),
        new("a KV writer", await Acl.TokenAsync("""
            key_prefix "" { policy = "write" }
            namespace "shop" { key_prefix "" { policy = "deny" } }
            """), "default"),
        new(
            "a reader",
            (await Acl.MustAsync("PUT", "/v1/acl/token", """{"Policies":[{"Name":"builtin/global-read-only"}]}""")).Json.Text("SecretID"),
            null, Marks.Readable),
    ];

    private Task<Reply> PutAsync(string path, string body) => Acl.MustAsync("PUT", path + "ns=shop", body);

    /// <summary>The victim's data, DNS responses and proxy configuration, the servers' own records, the ACLs and the CA.</summary>
    public async Task<string> DescribeVictimAsync()
    {
        var view = Acl.Server.Server.State;
        List<string> lines = [$"{view.Acl.Index} {view.Ca!.Revision} {view.Rollouts.Find(Ids["{rollout}"])?.ModifyIndex}"];
        lines.Add(string.Join(' ', view.Rollouts.VersionsOf("shop/till").Rejected));
        lines.AddRange(ReservedNamespaces.SelectMany(ns => view.Kv.List(NamespacedKey.Of(ns, ""))).Select(e => $"{e.Key} {e.ModifyIndex}"));
        foreach (var path in VictimPaths)
            lines.Add((await Acl.AsAsync(AclServer.Root, "GET", path + "ns=shop")).Text);
        string[] kinds = ["service", "connect", "ingress", "virtual"];
        foreach (var name in kinds.Select(k => $"till.{k}.shop.ns").Append("host-1.node"))
        {
            // The SOA of a negative response has a changing serial number.
            var response = await Acl.ResolveAsync($"{name}.konsul", type: 1);
            lines.Add(Convert.ToHexString(response[7] > 0 ? response : response[..12]));
        }

        var options = new DiscoveryOptions { Datacenter = "dc1", NodeName = "node-1", DefaultAllow = false };
        var resources = ProxyTranslator.Translate(view, "host-1", "shop/till-proxy", options, new ResourceCache())!.Resources;
        lines.AddRange(Enum.GetValues<ResourceType>().Skip(1).SelectMany(resources.Of).Select(r => $"{r.Key} {r.Value.Version}").Order());
        return string.Join('\n', lines);
    }
}
