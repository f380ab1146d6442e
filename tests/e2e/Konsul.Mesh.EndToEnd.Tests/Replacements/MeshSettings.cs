using System.Text.Json.Nodes;
using Konsul.Mesh.EndToEnd.Tests.Deployments;

namespace Konsul.Mesh.EndToEnd.Tests.Replacements;

/// <summary>Writes the config entries and tokens of a <see cref="ReplacedMesh"/>.</summary>
/// <param name="tokens">Gets them, by datacenter and service.</param>
internal sealed class MeshSettings(ReplacedMesh mesh, Dictionary<(string, string), string> tokens, bool isPeered)
{
    private static readonly string[] Callees = ["api", "db", "billing"];
    private static readonly string[] Services = ["api", "db", "border", "ingress", "egress", .. ReplacedMesh.Modes];

    public async Task WriteAsync(string datacenter)
    {
        var isSecondary = datacenter == "dc2" && !isPeered;
        if (isSecondary)
        {
            tokens.ToList().ForEach(token => tokens[(datacenter, token.Key.Item2)] = token.Value);
            return;
        }

        foreach (var entry in EntriesOf(datacenter))
        {
            await CallAsync(datacenter, HttpMethod.Put, "/v1/config", entry);
        }

        foreach (var service in Services)
        {
            string[] names = service == "egress" ? [service, "billing"] : [service];
            await IssueAsync(datacenter, service, new { ServiceIdentities = names.Select(name => new { ServiceName = name }) });
        }

        const string Rules = """node_prefix "agent-" { policy = "write" }""";
        await CallAsync(datacenter, HttpMethod.Put, "/v1/acl/policy", new { Name = "agents", Rules });
        await IssueAsync(datacenter, Machine.Agent, new { Policies = new[] { new { Name = "agents" } } });
    }

    /// <summary>Registers the external service, and peers the two meshes if they are not federated.</summary>
    public async Task LinkAsync(string externalAddress)
    {
        var external = new { Node = "external", Address = externalAddress, Service = new { Service = "billing", Port = 8080 } };
        await CallAsync("dc1", HttpMethod.Put, "/v1/catalog/register", external);
        if (isPeered)
        {
            await Deployment.UntilAsync("the meshes are peered", async () =>
            {
                var token = (await mesh.CallAsync("dc2", HttpMethod.Post, "/v1/peering/token", new { PeerName = "dc1" }))!["PeeringToken"];
                await mesh.CallAsync("dc1", HttpMethod.Post, "/v1/peering/establish", new { PeerName = "dc2", PeeringToken = token });
            });
        }
    }

    private static IEnumerable<object> EntriesOf(string datacenter)
    {
        var peer = datacenter == "dc2" ? "dc1" : "";
        var callers = ReplacedMesh.Modes.Append("ingress").Select(name => new { Name = name, Peer = peer, Action = "allow" });
        foreach (var service in Callees)
        {
            yield return new { Kind = "service-defaults", Name = service, Protocol = service == "db" ? "tcp" : "http" };
            yield return new { Kind = "service-intentions", Name = service, Sources = callers };
        }

        if (datacenter == "dc2")
        {
            var exports = new[] { new { Name = "*", Consumers = new[] { new { Peer = peer } } } };
            yield return new { Kind = "exported-services", Name = "default", Services = exports };
            yield break;
        }

        foreach (var mode in ReplacedMesh.Modes)
        {
            var upstreams = new { Defaults = new { MeshGateway = new { Mode = mode } } };
            yield return new { Kind = "service-defaults", Name = mode, UpstreamConfig = upstreams };
        }

        var listener = new { Port = 8080, Protocol = "http", Services = new[] { new { Name = "api", Hosts = (string[])["api.test"] } } };
        yield return new { Kind = "ingress-gateway", Name = "ingress", Listeners = new[] { listener } };
        yield return new { Kind = "terminating-gateway", Name = "egress", Services = new[] { new { Name = "billing" } } };
    }

    private async Task IssueAsync(string datacenter, string user, object token) =>
        tokens[(datacenter, user)] = (string)(await CallAsync(datacenter, HttpMethod.Put, "/v1/acl/token", token))!["SecretID"]!;

    private async Task<JsonNode?> CallAsync(string datacenter, HttpMethod method, string path, object body)
    {
        JsonNode? response = null;
        await Deployment.UntilAsync($"{method} {path}", async () => response = await mesh.CallAsync(datacenter, method, path, body));
        return response;
    }
}
