using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Releases;

/// <summary>The state that the third release added.</summary>
public sealed partial class SampleState
{
    /// <summary>By set, the ID of a guarded change that is still being watched.</summary>
    public Dictionary<string, string> RunningRollouts { get; init; } = [];

    /// <summary>Adds established peerings. <see cref="WriteAsync"/> leaves them out, because they need another server.</summary>
    public async Task ImportFromPeerAsync(ClusterProcesses cluster, string set)
    {
        await SamplePeering.ImportAsync(cluster, $"{set}-peer");
        Paths.Add($"/v1/health/service/{SamplePeering.Imported}?peer={set}-peer");
    }

    /// <summary>Aborts the running rollouts, which must restore the entries that they saved. It can succeed only once.</summary>
    public async Task AssertRolloutsUndoAsync(AdminClient api)
    {
        foreach (var (set, id) in RunningRollouts)
        {
            var entry = $"/v1/config/service-resolver/{set}-guarded";
            Assert.Equal("3s", await api.FieldAsync("ConnectTimeout", HttpMethod.Get, $"{entry}?consistent"));
            await api.SendAsync(HttpMethod.Post, $"/v1/mesh/rollout/{id}?action=abort");
            Assert.Equal("2s", await api.FieldAsync("ConnectTimeout", HttpMethod.Get, $"{entry}?consistent"));
        }
    }

    private async Task WriteThirdReleaseAsync(AdminClient api, string set)
    {
        await WriteHistoryAsync(api, set);
        await WriteRolloutsAsync(api, set);
        await WritePeerReferencesAsync(api, set);
        await WriteGatewayApiAsync(api, set);
        await WriteEgressAsync(api, set);
        await WriteExternalAuthorizationAsync(api, set);
        await WriteProxylessAsync(api, set);
        await WriteKubernetesClusterAsync(api, set);
    }

    /// <summary>Uses each of the four commands that carry a revision's stamp.</summary>
    private async Task WriteHistoryAsync(AdminClient api, string set)
    {
        var name = $"{set}-revised";
        await api.PutAsync("/v1/config?revision-name=first", Resolver(name, connectTimeout: "1s"));
        await api.PutAsync("/v1/config?revision-name=second", Resolver(name, connectTimeout: "2s"));
        await api.SendAsync(HttpMethod.Delete, $"/v1/config/service-resolver/{name}");
        await api.SendAsync(HttpMethod.Post, $"/v1/mesh/rollback/service-resolver/{name}?to=first");

        var intention = $"/v1/connect/intentions/exact?source=web&destination={name}";
        await api.PutAsync(intention, """{"Action": "allow"}""");
        await api.SendAsync(HttpMethod.Delete, intention);
        Paths.AddRange($"/v1/mesh/history/service-resolver/{name}", $"/v1/mesh/history/service-intentions/{name}");
    }

    /// <summary>A promoted guard, a running guard and an aborted canary.</summary>
    private async Task WriteRolloutsAsync(AdminClient api, string set)
    {
        var guarded = $"{set}-guarded";
        var promoted = await StartAsync($"\"Entries\": [{Resolver(guarded, connectTimeout: "2s")}]");
        await api.SendAsync(HttpMethod.Post, $"/v1/mesh/rollout/{promoted}?action=promote");
        RunningRollouts[set] = await StartAsync($"\"Entries\": [{Resolver(guarded, connectTimeout: "3s")}]");

        var canary = $"{set}-canary";
        await api.PutAsync("/v1/config", $$"""{"Kind": "service-defaults", "Name": "{{canary}}", "Protocol": "http"}""");
        await api.PutAsync("/v1/config", $$"""
            {"Kind": "service-resolver", "Name": "{{canary}}",
             "Subsets": {"v1": {"Filter": "Service.Meta.v == 1"}, "v2": {"Filter": "Service.Meta.v == 2"} } }
            """);
        var aborted = await StartAsync($$""" "Canary": {"Service": "{{canary}}", "Stable": "v1", "Canary": "v2", "Steps": [10, 50]} """);
        await api.SendAsync(HttpMethod.Post, $"/v1/mesh/rollout/{aborted}?action=abort");
        Paths.AddRange("/v1/mesh/rollouts", $"/v1/mesh/history/service-resolver/{guarded}", $"/v1/mesh/history/service-splitter/{canary}");

        // The longest duration, so that no rollout ends by itself during a test.
        Task<string> StartAsync(string change) => api.FieldAsync("ID", HttpMethod.Post, "/v1/mesh/rollouts", $$"""
            {"Duration": "30m", "RevisionName": "{{set}}", {{change}} }
            """);
    }

    /// <summary>A pending peering, and the records that can name it.</summary>
    private async Task WritePeerReferencesAsync(AdminClient api, string set)
    {
        var (peer, name) = ($"{set}-pending", $"{set}-peered");
        await api.SendAsync(HttpMethod.Post, "/v1/peering/token", $$"""
            {"PeerName": "{{peer}}", "ServerExternalAddresses": ["192.0.2.1:8503"], "Meta": {"set": "{{set}}"} }
            """);
        await api.SendAsync(HttpMethod.Post, "/v1/peering/token", """{"PeerName": "unused", "ServerExternalAddresses": ["192.0.2.1:1"]}""");
        await api.SendAsync(HttpMethod.Delete, "/v1/peering/unused");
        Paths.Add("/v1/peerings");

        await WriteEntryAsync(api, "service-resolver", name, $$""" "Failover": {"*": {"Targets": [{"Peer": "{{peer}}"}]} } """);
        await WriteEntryAsync(api, "service-intentions", name, $$"""
            "Sources": [{"Name": "web", "Peer": "{{peer}}", "Action": "allow"}]
            """);
        await api.PutAsync("/v1/catalog/register", $$"""
            {"Node": "{{set}}-node", "SkipNodeUpdate": true,
             "Service": {"Service": "{{name}}-proxy", "Kind": "connect-proxy", "Port": 21001,
               "Proxy": {"DestinationServiceName": "{{name}}",
                 "Upstreams": [{"DestinationName": "api", "DestinationPeer": "{{peer}}", "LocalBindPort": 9192}]} } }
            """);
        Paths.Add($"/v1/health/connect/{name}");
    }

    private async Task WriteGatewayApiAsync(AdminClient api, string set)
    {
        var name = $"{set}-routed";
        var parent = $$""" "Parent": {"Service": "{{set}}-gateway", "Datacenter": "dc1", "Cluster": "west"} """;
        await WriteEntryAsync(api, "service-defaults", name, """ "Protocol": "http" """);
        await WriteEntryAsync(api, "attached-listeners", name, $$"""
            {{parent}}, "Listeners": [{"Name": "http", "Port": 8081, "Hostname": "*.example.com"}]
            """);
        await WriteEntryAsync(api, "attached-route", name, $$"""
            {{parent}}, "Listeners": ["http"], "Hostnames": ["shop.example.com"],
            "Rules": [{"Precedence": 9, "Splits": [{"Service": "{{name}}", "Weight": 100}]}]
            """);
        await WriteEntryAsync(api, "service-router", name, """
            "Routes": [{"CORS": {"AllowOrigins": ["https://*.example.com"], "MaxAge": 600},
                        "Destination": {"PathRewrite": "/v2", "NumRetries": 2, "RetryBackoff": "50ms"} }]
            """);
    }

    private async Task WriteEgressAsync(AdminClient api, string set)
    {
        var name = $"{set}-pay";
        await WriteEntryAsync(api, "service-defaults", name, $$"""
            "Protocol": "tcp", "Destination": {"Addresses": ["{{set}}.example.com", "*.{{set}}.example.com"], "Port": 443}
            """);
        await WriteEntryAsync(api, "terminating-gateway", $"{set}-egress", $$""" "Services": [{"Name": "{{name}}"}] """);
        await WriteEntryAsync(api, "mesh", "mesh", """
            "AllowEnablingPermissiveMutualTLS": true,
            "TransparentProxy": {"MeshDestinationsOnlyNamespaces": ["team"], "SharedDestinationNamespaces": ["default"]}
            """);
    }

    private Task WriteExternalAuthorizationAsync(AdminClient api, string set) =>
        WriteEntryAsync(api, "service-defaults", $"{set}-checked", SampleTransparentProxy.ExternalCheck);

    private async Task WriteProxylessAsync(AdminClient api, string set)
    {
        var name = $"{set}-grpc";
        await api.PutAsync("/v1/catalog/register", $$"""
            {"Node": "{{set}}-node", "SkipNodeUpdate": true,
             "Service": {"Service": "{{name}}", "Port": 50051, "Connect": {"Native": true}, "Meta": {"konsul-proxyless": "app"} } }
            """);
        await api.PutAsync("/v1/catalog/register", $$"""
            {"Node": "{{set}}-node", "SkipNodeUpdate": true,
             "Service": {"Service": "{{name}}-proxy", "Kind": "connect-proxy", "Port": 21002, "Meta": {"konsul-proxyless": "agent"},
               "Proxy": {"DestinationServiceName": "{{name}}", "Mode": "transparent"} } }
            """);
        Paths.Add($"/v1/health/connect/{name}");
    }

    private async Task WriteKubernetesClusterAsync(AdminClient api, string set)
    {
        await api.PutAsync("/v1/internal/service-virtual-ip", $$"""
            {"Service": "{{set}}-db", "Cluster": "west", "ManualVIPs": ["198.51.100.{{Credentials.Count}}:5432"]}
            """);
        Paths.Add("/v1/internal/service-virtual-ip?cluster=west");
    }

    private static string Resolver(string name, string connectTimeout) =>
        new JsonObject { ["Kind"] = "service-resolver", ["Name"] = name, ["ConnectTimeout"] = connectTimeout }.ToJsonString();
}
