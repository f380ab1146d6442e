using System.Text.Json.Nodes;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Runtime;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Trust;

/// <summary>Keeps the auth method, binding rules and roles with which sidecars, gateways and agents log in.</summary>
/// <param name="ns">The namespace of the release, where the gateways run.</param>
internal sealed class LoginSetup(ServerClient server, string ns, TimeProvider time, ILogger log) : IReconciler
{
    private const string Managed = "Managed by konsul-controller";
    private const string RulesPath = $"/v1/acl/binding-rules?authmethod={SidecarDefaults.AuthMethod}";

    private const string GatewayRules = """
        node_prefix "" { policy = "read" }
        service_prefix "" { policy = "read" }
        namespace_prefix "" {
          service_prefix "" { policy = "read" }
        }
        """;

    /// <summary>Every login wakes the query.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);
    private static readonly string[] Gateways = [ServiceFacts.MeshGateway, ServiceFacts.IngressGateway];

    public Task RunAsync(CancellationToken cancellationToken) => new ServerWatch(server, time, log).RunAsync(RulesPath, async rules =>
    {
        await EnsureAsync(rules.AsArray(), cancellationToken);
        return Pause;
    }, cancellationToken);

    /// <summary>Sidecars come first: policies and roles are written in the primary datacenter, which may be unreachable.</summary>
    private async Task EnsureAsync(JsonArray rules, CancellationToken cancellationToken)
    {
        var method = new JsonObject
        {
            ["Name"] = SidecarDefaults.AuthMethod,
            ["Type"] = "kubernetes",
            ["Description"] = Managed,
            ["MaxTokenTTL"] = "1h0m0s",
            ["Config"] = new JsonObject
            {
                ["InCluster"] = true,
                ["Audiences"] = new JsonArray(SidecarDefaults.TokenAudience),
                ["VerifyPod"] = true,
            },
        };
        var existing = await server.GetAsync($"/v1/acl/auth-method/{SidecarDefaults.AuthMethod}", cancellationToken);
        await PutAsync("auth-method", method, existing);
        var exclusions = ServiceFacts.ReservedNames.Prepend("").Select(name => $"pod.service != \"{name}\"");
        await BindAsync("pods", string.Join(" and ", exclusions), "service", "${pod.service}");

        foreach (var gateway in Gateways)
        {
            // Also the name of the gateway's ServiceAccount.
            var name = $"konsul-{gateway}";
            await PutNamedAsync("policy", name, "Rules", $"service \"{gateway}\" {{ policy = \"write\" }}\n{GatewayRules}\n");
            await PutNamedAsync("role", name, "Policies", new JsonArray(new JsonObject { ["Name"] = name }));
            await BindAsync(gateway, $"serviceaccount.namespace == \"{ns}\" and serviceaccount.name == \"{name}\"", "role", name);
        }

        var isAgent = $"serviceaccount.namespace == \"{ns}\" and serviceaccount.name == \"konsul-agent\"";
        await BindAsync("agents", isAgent, "node", "${pod.node}");

        async Task PutNamedAsync(string kind, string name, string field, JsonNode value) => await PutAsync(
            kind, new JsonObject { ["Name"] = name, ["Description"] = Managed, [field] = value },
            await server.GetAsync($"/v1/acl/{kind}/name/{name}", cancellationToken));

        // A rule has no name, so its description identifies it. Two leaders may each have created one.
        async Task BindAsync(string purpose, string selector, string type, string name)
        {
            var description = $"{Managed}: {purpose}";
            var found = rules.Where(rule => (string?)rule!["Description"] == description).ToList();
            var desired = new JsonObject
            {
                ["Description"] = description,
                ["AuthMethod"] = SidecarDefaults.AuthMethod,
                ["Selector"] = selector,
                ["BindType"] = type,
                ["BindName"] = name,
            };
            await PutAsync("binding-rule", desired, found.FirstOrDefault());
            foreach (var duplicate in found.Skip(1))
                await server.DeleteAsync($"/v1/acl/binding-rule/{duplicate!["ID"]}", cancellationToken);
        }

        async Task PutAsync(string kind, JsonObject desired, JsonNode? actual)
        {
            if (Includes(actual, desired))
                return;
            await server.PutAsync(actual?["ID"] is { } id ? $"/v1/acl/{kind}/{id}" : $"/v1/acl/{kind}", desired, cancellationToken);
            log.LogInformation("Wrote ACL {Kind} \"{Name}\"", kind, (string?)(desired["Name"] ?? desired["Description"]));
        }
    }

    /// <summary>Whether every desired field has its value. The server adds others, such as IDs.</summary>
    private static bool Includes(JsonNode? actual, JsonNode? desired) => (actual, desired) switch
    {
        (JsonObject have, JsonObject want) => want.All(field => Includes(have[field.Key], field.Value)),
        (JsonArray have, JsonArray want) => have.Count == want.Count && have.Zip(want, Includes).All(same => same),
        _ => JsonNode.DeepEquals(actual, desired),
    };
}
