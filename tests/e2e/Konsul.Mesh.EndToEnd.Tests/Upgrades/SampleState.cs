using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.EndToEnd.Tests.Upgrades;

/// <summary>Writes every kind of replicated state through the HTTP API, in named sets, and reads it back.</summary>
internal sealed class SampleState : IDisposable
{
    private readonly TestJwt _jwt = new();
    private readonly Dictionary<string, string> _tokens = [];
    private readonly List<string> _paths =
    [
        "/v1/acl/auth-methods", "/v1/acl/binding-rules", "/v1/acl/policies", "/v1/acl/roles", "/v1/connect/ca/configuration",
        "/v1/connect/ca/roots", "/v1/connect/intentions", "/v1/event/list", "/v1/operator/autopilot/configuration", "/v1/query",
        "/v1/session/list",
    ];

    /// <summary>Adds one set, whose objects all have <paramref name="set"/> in their names.</summary>
    public async Task WriteAsync(AdminClient api, string set)
    {
        await WriteCatalogAsync(api, set);
        await WriteKeysAsync(api, set);
        await WriteAclAsync(api, set);
        await WriteConfigAsync(api, set);
        await api.PutAsync($"/v1/event/fire/{set}", "payload");
        await api.PutAsync("/v1/operator/autopilot/configuration", $$"""{"MaxTrailingLogs": {{300 + _tokens.Count}}}""");
        await api.SendAsync(HttpMethod.Post, "/v1/query", $$"""{"Name": "{{set}}", "Service": {"Service": "{{set}}-db"} }""");
    }

    /// <summary>Reads the server's own copy of all sets.</summary>
    public Task<HashSet<string>> DumpAsync(AdminClient api) =>
        ApiDump.ReadAsync(path => api.GetAsync(path + (path.Contains('?', StringComparison.Ordinal) ? "&stale" : "?stale")), _paths);

    /// <summary>Checks what a dump cannot show: stored tokens authorize, auth methods log in, and the sealed CA key signs.</summary>
    public async Task AssertUsableAsync(AdminClient api)
    {
        foreach (var (set, token) in _tokens)
        {
            using var client = new HttpClient { BaseAddress = api.Http.BaseAddress };
            foreach (var secret in new[] { token, await LoginAsync(api, set, "RS256"), await LoginAsync(api, set, "ES256") })
            {
                await Eventually.HoldsAsync("the token reads its own key", async () =>
                    await client.GetStringAsync($"/v1/kv/{set}/versions?raw&token={secret}") == "one");
            }

            Assert.False((await client.GetAsync($"/v1/kv/{set}/versions?raw")).IsSuccessStatusCode);
            Assert.Contains($"{set}-node", await api.GetAsync($"/v1/query/{set}/execute"), StringComparison.Ordinal);
        }

        var roots = JsonNode.Parse(await api.GetAsync("/v1/connect/ca/roots"))!["Roots"]!.AsArray();
        using var root = X509Certificate2.CreateFromPem((string)roots.Single(r => (bool)r!["Active"]!)!["RootCert"]!);
        using var leaf = X509Certificate2.CreateFromPem(await api.FieldAsync("CertPEM", HttpMethod.Get, "/v1/agent/connect/ca/leaf/fresh"));
        using var chain = new X509Chain();
        chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.ChainPolicy.CustomTrustStore.Add(root);
        Assert.True(chain.Build(leaf), string.Join(", ", chain.ChainStatus.Select(s => s.StatusInformation)));
    }

    /// <summary>Rotates the root and waits until the new one signs. The old root stays in the trust bundle.</summary>
    public static async Task RotateRootAsync(AdminClient api)
    {
        await api.PutAsync("/v1/connect/ca/rotation");
        await Eventually.HoldsAsync(
            "the new root signs", async () => await api.FieldAsync("Stage", HttpMethod.Get, "/v1/connect/ca/rotation") == "retiring");
    }

    public void Dispose() => _jwt.Dispose();

    private async Task WriteCatalogAsync(AdminClient api, string set)
    {
        await api.PutAsync("/v1/catalog/register", $$"""
            {"Node": "{{set}}-node", "Address": "192.0.2.1", "NodeMeta": {"rack": "r1"}, "TaggedAddresses": {"wan": "192.0.2.2"},
             "Service": {"Service": "{{set}}-db", "Port": 5432, "Tags": ["primary"], "Meta": {"v": "1"}, "Weights": {"Passing": 3} },
             "Checks": [{"CheckID": "disk", "Name": "disk", "Status": "passing", "Notes": "node check"},
                        {"CheckID": "lag", "Name": "lag", "Status": "warning", "Output": "3 s", "ServiceID": "{{set}}-db"}]}
            """);
        await api.PutAsync("/v1/catalog/register", $$"""
            {"Node": "{{set}}-node", "SkipNodeUpdate": true,
             "Service": {"Service": "{{set}}-db-proxy", "Kind": "connect-proxy", "Port": 21000,
               "Proxy": {"DestinationServiceName": "{{set}}-db", "Upstreams": [{"DestinationName": "backup", "LocalBindPort": 9191}]} } }
            """);
        await api.PutAsync("/v1/agent/service/register", $$"""
            {"Name": "{{set}}-job", "Port": 80, "Check": {"TTL": "1h", "Status": "passing"} }
            """);
        await api.PutAsync("/v1/internal/service-virtual-ip", $$"""
            {"Service": "{{set}}-db", "ManualVIPs": ["192.0.2.{{100 + _tokens.Count}}"]}
            """);
        await api.PutAsync("/v1/coordinate/update", $$"""
            {"Node": "{{set}}-node", "Coord": {"Vec": [0.1, 0, 0, 0, 0, 0, 0, 0], "Error": 1.5, "Height": 0.001} }
            """);
        await api.PutAsync("/v1/catalog/register", $$"""{"Node": "{{set}}-gone", "Address": "192.0.2.3"}""");
        await api.PutAsync("/v1/catalog/deregister", $$"""{"Node": "{{set}}-gone"}""");
        await Eventually.HoldsAsync("the coordinate is stored", async () =>
            (await api.Http.GetStringAsync($"/v1/coordinate/node/{set}-node")).Contains("Vec", StringComparison.Ordinal));
        _paths.AddRange(
            $"/v1/catalog/node/{set}-node", $"/v1/health/node/{set}-node", $"/v1/health/connect/{set}-db", $"/v1/health/checks/{set}-job",
            $"/v1/coordinate/node/{set}-node", $"/v1/catalog/nodes?filter=Node matches \"^{set}-\"");
    }

    private async Task WriteKeysAsync(AdminClient api, string set)
    {
        var session = await api.FieldAsync("ID", HttpMethod.Put, "/v1/session/create", $$"""
            {"Name": "{{set}}", "Node": "{{set}}-node", "NodeChecks": ["disk"], "TTL": "1h", "Behavior": "delete"}
            """);
        foreach (var (key, value) in new[]
        {
            ("versions", "one"), ("versions?flags=42", "two"), ("versions?rollback=1", ""), ("ü ñ", "välue\0"), ("expires?ttl=1h", "x"),
            ($"lock?acquire={session}", "held"), ($"free?acquire={session}", "held"), ($"free?release={session}", "free"),
            ("deleted", "x"), ("tenant?ns=team", "x"),
        })
        {
            Assert.Equal("true", await api.PutAsync($"/v1/kv/{set}/{key}", value));
        }

        await api.SendAsync(HttpMethod.Delete, $"/v1/kv/{set}/deleted");
        await api.PutAsync($"/v1/session/renew/{session}");
        await api.PutAsync("/v1/txn", $$"""[{"KV": {"Verb": "set", "Key": "{{set}}/txn", "Value": "eA=="} }]""");
        _paths.AddRange(
            $"/v1/kv/{set}/?recurse", $"/v1/kv/{set}/?recurse&ns=team",
            $"/v1/kv/{set}/versions?versions", $"/v1/kv/{set}/deleted?versions");
    }

    private async Task WriteAclAsync(AdminClient api, string set)
    {
        var policy = await api.FieldAsync("ID", HttpMethod.Put, "/v1/acl/policy", $$"""
            {"Name": "{{set}}", "Rules": "key_prefix \"{{set}}/\" { policy = \"read\" }"}
            """);
        await api.PutAsync("/v1/acl/role", $$"""{"Name": "{{set}}", "Policies": [{"ID": "{{policy}}"}]}""");
        var token = JsonNode.Parse(await api.PutAsync("/v1/acl/token", $$"""
            {"Roles": [{"Name": "{{set}}"}], "ServiceIdentities": [{"ServiceName": "{{set}}-db"}], "ExpirationTTL": "2h",
             "NodeIdentities": [{"NodeName": "{{set}}-node", "Datacenter": "dc1"}]}
            """))!;
        await api.PutAsync("/v1/acl/auth-method", $$"""{"Name": "{{set}}", "Type": "jwt", "Config": {{_jwt.Config()}} }""");
        await api.PutAsync("/v1/acl/binding-rule", $$"""
            {"AuthMethod": "{{set}}", "Selector": "value.user == alice", "BindType": "role", "BindName": "{{set}}"}
            """);
        await LoginAsync(api, set, "ES256");
        _tokens[set] = (string)token["SecretID"]!;
        _paths.AddRange($"/v1/acl/policy/{policy}", $"/v1/acl/token/{token["AccessorID"]}", $"/v1/acl/auth-method/{set}", "/v1/acl/tokens");
    }

    private async Task WriteConfigAsync(AdminClient api, string set)
    {
        var keys = Convert.ToBase64String(Encoding.UTF8.GetBytes(_jwt.KeySet));
        foreach (var (kind, name, fields) in new[]
        {
            ("proxy-defaults", "global", $$""" "Meta": {"set": "{{set}}"} """),
            ("mesh", "mesh", """ "AllowEnablingPermissiveMutualTLS": true """),
            ("service-defaults", set, """ "Protocol": "http", "MaxInboundConnections": 100 """),
            ("service-resolver", set, """ "Subsets": {"v1": {"Filter": "Service.Meta.v == 1"}}, "ConnectTimeout": "7s" """),
            ("service-splitter", set, """ "Splits": [{"Weight": 90}, {"Weight": 10, "ServiceSubset": "v1"}] """),
            ("service-router", set, """ "Routes": [{"Match": {"HTTP": {"PathRegex": "/a.*"}}, "Destination": {"NumRetries": 2}}] """),
            ("jwt-provider", set, $$""" "Issuer": "issuer", "JSONWebKeySet": {"Local": {"JWKS": "{{keys}}"} } """),
            ("service-intentions", set, $$"""
                "JWT": {"Providers": [{"Name": "{{set}}"}]},
                "Sources": [{"Name": "web", "Permissions": [{"Action": "allow", "HTTP": {"PathPrefix": "/", "Methods": ["GET"]} }]}]
                """),
            ("ingress-gateway", set, $$""" "Listeners": [{"Port": 8080, "Protocol": "http", "Services": [{"Name": "{{set}}"}]}] """),
            ("terminating-gateway", set, $$""" "Services": [{"Name": "{{set}}-db"}] """),
            ("exported-services", "default", $$""" "Services": [{"Name": "{{set}}", "Consumers": [{"Peer": "other"}]}] """),
            ("rate-limit", set, """ "Limits": [{"Name": "client", "Key": ["client-ip"], "Limit": 100, "Window": "1s"}] """),
        })
        {
            await api.PutAsync("/v1/config", $$"""{"Kind": "{{kind}}", "Name": "{{name}}", {{fields}} }""");
            _paths.Add($"/v1/config/{kind}/{name}");
        }

        await api.PutAsync($"/v1/connect/intentions/exact?source=*&destination={set}-db", """{"Action": "deny"}""");
        _paths.Add($"/v1/discovery-chain/{set}");
    }

    private Task<string> LoginAsync(AdminClient api, string set, string algorithm)
    {
        var jwt = _jwt.Sign(algorithm, """{"iss": "issuer", "aud": "konsul", "sub": "alice", "exp": 4102444800}""");
        return api.FieldAsync("SecretID", HttpMethod.Post, "/v1/acl/login", $$"""{"AuthMethod": "{{set}}", "BearerToken": "{{jwt}}"}""");
    }
}
