using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Releases;

/// <summary>Writes every kind of replicated state through the HTTP API, in named sets, and reads it back.</summary>
/// <remarks>Serializable, so that a recording can carry it.</remarks>
public sealed partial class SampleState
{
    private const string Claims = """{"iss": "issuer", "aud": "konsul", "sub": "alice", "exp": 4102444800}""";

    /// <summary>The release that wrote the sets. An older one, in a recording, lacks what later ones added.</summary>
    public string Commit { get; init; } = PreviousRelease.Newest;

    /// <summary>By set.</summary>
    public Dictionary<string, SetCredentials> Credentials { get; init; } = [];

    /// <summary>One for each set, if the release has single sign-on.</summary>
    public List<SampleSignOn> SignOns { get; init; } = [];

    public List<string> Paths { get; init; } =
    [
        "/v1/acl/auth-methods", "/v1/acl/binding-rules", "/v1/acl/policies", "/v1/acl/roles", "/v1/connect/ca/configuration",
        "/v1/connect/ca/roots", "/v1/connect/intentions", "/v1/event/list", "/v1/operator/autopilot/configuration", "/v1/query",
        "/v1/session/list",
    ];

    /// <summary>Adds one set, whose objects all have <paramref name="set"/> in their names.</summary>
    public async Task WriteAsync(AdminClient api, string set)
    {
        using var jwt = new TestJwt();
        await WriteCatalogAsync(api, set);
        await WriteKeysAsync(api, set);
        await WriteAclAsync(api, set, jwt);
        await WriteConfigAsync(api, set, jwt);
        await WriteNamespaceAsync(api, set);
        await WriteSecretsAsync(api, set);
        await WriteAppRoleAsync(api, set);
        await WriteThirdReleaseAsync(api, set);
        Paths.AddRange(await new FourthReleaseSamples(api, set).WriteAsync());
        var fifthRelease = new FifthReleaseSamples(api, set);
        SignOns.Add(await fifthRelease.WriteAsync());
        Paths.AddRange(fifthRelease.Paths);
        Paths.AddRange(await new SixthReleaseSamples(api, set).WriteAsync());

        await api.PutAsync($"/v1/event/fire/{set}", "payload");
        await api.PutAsync("/v1/operator/autopilot/configuration", $$"""{"MaxTrailingLogs": {{300 + Credentials.Count}}}""");
        await api.SendAsync(HttpMethod.Post, "/v1/query", $$"""{"Name": "{{set}}", "Service": {"Service": "{{set}}-db"} }""");
    }

    /// <summary>Reads the server's own copy of all sets.</summary>
    public async Task<HashSet<string>> DumpAsync(AdminClient api)
    {
        var dump = await ApiDump.ReadAsync(
            path => api.GetAsync(path + (path.Contains('?', StringComparison.Ordinal) ? "&stale" : "?stale")), Paths.Distinct());

        // These differ from one request to the next.
        dump.RemoveWhere(line => line.Contains(" .request_id = ", StringComparison.Ordinal));
        dump.RemoveWhere(line => line.Contains(".ElapsedSeconds = ", StringComparison.Ordinal));
        return dump;
    }

    /// <summary>A restore keeps the settings of the cluster that it is restored into, so this leaves them out.</summary>
    public async Task<HashSet<string>> DumpForRestoreAsync(AdminClient api) =>
        [.. (await DumpAsync(api)).Where(line => !line.StartsWith("/v1/operator/autopilot/", StringComparison.Ordinal))];

    public async Task AssertOpenedAsync(AdminClient api, HashSet<string> dump, TimeProvider? time = null)
    {
        // A consistent read returns once the server has applied its whole log.
        await api.GetAsync("/v1/catalog/nodes?consistent");
        ApiDump.AssertContains(dump, await DumpAsync(api));
        await AssertUsableAsync(api, time);
        await AssertRolloutsUndoAsync(api);
        await AssertReleasesRollBackAsync(api);
        await AssertTrialsEndAsync(api);
    }

    /// <summary>Promotes the version that each set has on trial. It can succeed only once.</summary>
    public async Task AssertTrialsEndAsync(AdminClient api)
    {
        if (IsOlderThan(PreviousRelease.Sixth))
            return;
        foreach (var set in Credentials.Keys)
            await new SixthReleaseSamples(api, set).AssertTrialEndsAsync();
    }

    /// <summary>Rolls back the named release of each set. It can succeed only once.</summary>
    public async Task AssertReleasesRollBackAsync(AdminClient api)
    {
        if (IsOlderThan(PreviousRelease.Fourth))
            return;
        foreach (var set in Credentials.Keys)
            await new FourthReleaseSamples(api, set).AssertReleaseRollsBackAsync();
    }

    /// <summary>Checks what a dump cannot show: stored tokens authorize, auth methods log in, and the sealed CA key signs.</summary>
    public async Task AssertUsableAsync(AdminClient api, TimeProvider? time = null)
    {
        Assert.NotEmpty(Credentials);
        foreach (var (set, (token, rs256, es256, appRole)) in Credentials)
        {
            using var client = new HttpClient { BaseAddress = api.Http.BaseAddress };
            foreach (var secret in new[] { token, await LoginAsync(api, set, rs256), await LoginAsync(api, set, es256) })
            {
                await Eventually.HoldsAsync("the token reads its own key", async () =>
                    await client.GetStringAsync($"/v1/kv/{set}/versions?raw&token={secret}") == "one");
            }

            Assert.False((await client.GetAsync($"/v1/kv/{set}/versions?raw")).IsSuccessStatusCode);
            Assert.Contains($"{set}-node", await api.GetAsync($"/v1/query/{set}/execute"), StringComparison.Ordinal);
            if (appRole is not null)
                await AssertAppRoleReadsSecretsAsync(api, set, appRole);
        }

        foreach (var signOn in SignOns)
        {
            await signOn.AssertRememberedAsync(api);
        }

        var roots = JsonNode.Parse(await api.GetAsync("/v1/connect/ca/roots"))!["Roots"]!.AsArray();
        using var root = X509Certificate2.CreateFromPem((string)roots.Single(r => (bool)r!["Active"]!)!["RootCert"]!);
        using var leaf = X509Certificate2.CreateFromPem(await api.FieldAsync("CertPEM", HttpMethod.Get, "/v1/agent/connect/ca/leaf/fresh"));
        using var chain = new X509Chain();
        chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.ChainPolicy.VerificationTime = (time ?? TimeProvider.System).GetUtcNow().UtcDateTime;
        chain.ChainPolicy.CustomTrustStore.Add(root);
        Assert.True(chain.Build(leaf), string.Join(", ", chain.ChainStatus.Select(s => s.StatusInformation)));
    }

    private bool IsOlderThan(string release) => PreviousRelease.All.IndexOf(Commit) < PreviousRelease.All.IndexOf(release);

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
            {"Service": "{{set}}-db", "ManualVIPs": ["192.0.2.{{100 + Credentials.Count}}"]}
            """);
        await api.PutAsync("/v1/coordinate/update", $$"""
            {"Node": "{{set}}-node", "Coord": {"Vec": [0.1, 0, 0, 0, 0, 0, 0, 0], "Error": 1.5, "Height": 0.001} }
            """);
        await api.PutAsync("/v1/catalog/register", $$"""{"Node": "{{set}}-gone", "Address": "192.0.2.3"}""");
        await api.PutAsync("/v1/catalog/deregister", $$"""{"Node": "{{set}}-gone"}""");
        await Eventually.HoldsAsync("the coordinate is stored", async () =>
            (await api.Http.GetStringAsync($"/v1/coordinate/node/{set}-node")).Contains("Vec", StringComparison.Ordinal));
        Paths.AddRange(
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
        Paths.AddRange(
            $"/v1/kv/{set}/?recurse", $"/v1/kv/{set}/?recurse&ns=team",
            $"/v1/kv/{set}/versions?versions", $"/v1/kv/{set}/deleted?versions");
    }

    private async Task WriteAclAsync(AdminClient api, string set, TestJwt jwt)
    {
        var policy = await api.FieldAsync("ID", HttpMethod.Put, "/v1/acl/policy", $$"""
            {"Name": "{{set}}", "Rules": "key_prefix \"{{set}}/\" { policy = \"read\" }"}
            """);
        await api.PutAsync("/v1/acl/role", $$"""{"Name": "{{set}}", "Policies": [{"ID": "{{policy}}"}]}""");
        var token = JsonNode.Parse(await api.PutAsync("/v1/acl/token", $$"""
            {"Roles": [{"Name": "{{set}}"}], "ServiceIdentities": [{"ServiceName": "{{set}}-db"}], "ExpirationTTL": "2h",
             "NodeIdentities": [{"NodeName": "{{set}}-node", "Datacenter": "dc1"}]}
            """))!;
        await api.PutAsync("/v1/acl/auth-method", $$"""{"Name": "{{set}}", "Type": "jwt", "Config": {{jwt.Config()}} }""");
        await api.PutAsync("/v1/acl/binding-rule", $$"""
            {"AuthMethod": "{{set}}", "Selector": "value.user == alice", "BindType": "role", "BindName": "{{set}}"}
            """);
        Credentials[set] = new((string)token["SecretID"]!, jwt.Sign("RS256", Claims), jwt.Sign("ES256", Claims));
        await LoginAsync(api, set, Credentials[set].Es256Jwt);
        Paths.AddRange($"/v1/acl/policy/{policy}", $"/v1/acl/token/{token["AccessorID"]}", $"/v1/acl/auth-method/{set}", "/v1/acl/tokens");
    }

    private async Task WriteConfigAsync(AdminClient api, string set, TestJwt jwt)
    {
        var keys = Convert.ToBase64String(Encoding.UTF8.GetBytes(jwt.KeySet));
        foreach (var (kind, name, fields) in new[]
        {
            ("proxy-defaults", "global", $$""" "Meta": {"set": "{{set}}"} """),
            ("mesh", "mesh", """ "AllowEnablingPermissiveMutualTLS": true """),
            ("service-defaults", set, """ "Protocol": "http", "MaxInboundConnections": 100 """),
            ("service-resolver", set, """ "Subsets": {"v1": {"Filter": "Service.Meta.v == 1"}}, "ConnectTimeout": "7s" """),
            ("service-splitter", set, """ "Splits": [{"Weight": 90}, {"Weight": 10, "ServiceSubset": "v1"}] """),
            ("service-router", set, """ "Routes": [{"Match": {"HTTP": {"PathRegex": "/a.*"}}, "Destination": {"NumRetries": 2}}] """),
            ("jwt-provider", set, $$""" "Issuer": "issuer", "Audiences": ["app"], "JSONWebKeySet": {"Local": {"JWKS": "{{keys}}"} } """),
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
            await WriteEntryAsync(api, kind, name, fields);
        }

        await api.PutAsync($"/v1/connect/intentions/exact?source=*&destination={set}-db", """{"Action": "deny"}""");
        Paths.Add($"/v1/discovery-chain/{set}");
    }

    private async Task WriteEntryAsync(AdminClient api, string kind, string name, string fields)
    {
        await api.PutAsync("/v1/config", $$"""{"Kind": "{{kind}}", "Name": "{{name}}", {{fields}} }""");
        Paths.Add($"/v1/config/{kind}/{name}");
    }

    private static Task<string> LoginAsync(AdminClient api, string set, string jwt) =>
        api.FieldAsync("SecretID", HttpMethod.Post, "/v1/acl/login", $$"""{"AuthMethod": "{{set}}", "BearerToken": "{{jwt}}"}""");

    /// <param name="AppRoleLogin">The body of a login request; null if the release has no AppRole.</param>
    public sealed record SetCredentials(string Token, string Rs256Jwt, string Es256Jwt, string? AppRoleLogin = null);
}
