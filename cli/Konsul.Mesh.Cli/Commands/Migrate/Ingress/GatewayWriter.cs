using System.Text.Json.Nodes;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Cli.Commands.Migrate.Ingress;

/// <summary>Writes the Gateway, with the listeners that the servers need.</summary>
internal sealed class GatewayWriter(ObjectName gateway, IReadOnlyList<NginxServer> servers, OutputResources output)
{
    /// <summary>In one Gateway or ListenerSet. This and <see cref="MaxGranted"/> are limits of the CRDs.</summary>
    private const int MaxListeners = 64;

    private const int MaxGranted = 16;

    private readonly List<Listener> _listeners = [];

    /// <summary>
    /// A Gateway passes a request that no rule of its host matches on to the wider hosts of the listener, and nginx does not. So a host to
    /// which that could happen gets a listener of its own.
    /// </summary>
    /// <returns>The parentRef for the server's plaintext requests.</returns>
    public JsonObject Http(NginxServer server)
    {
        var couldFallThrough = !server.TakesEveryPath && HostPatterns.Wider(server.Host).Any(wider => servers.Any(s => s.Host == wider));
        return Attach(new Listener("HTTP", couldFallThrough ? server.Host : "", null), server);
    }

    /// <returns>The parentRef for the server's TLS connections; null if it takes none.</returns>
    public JsonObject? Tls(NginxServer server) => server switch
    {
        { Passthrough: not null } => Attach(new Listener("TLS", server.Host, null), server),
        { Certificate: not null } => Attach(new Listener("HTTPS", server.Host, server.Certificate), server),
        _ => null,
    };

    /// <summary>Call it after all routes have their parents.</summary>
    /// <param name="options">Those of konsul-proxy.</param>
    public void Write(JsonObject options)
    {
        var data = new JsonObject { ["options"] = options.ToJsonString() };
        var parameters = output.Add("v1", "ConfigMap", gateway with { Name = $"{gateway.Name}-parameters" }, data, field: "data");
        var groups = _listeners.Chunk(MaxListeners).Select(group => new JsonArray([.. group.Select(ToJson)])).ToList();
        var parametersRef = new JsonObject { ["group"] = "", ["kind"] = "ConfigMap", ["name"] = parameters };
        output.Add(OutputResources.GatewayApi, "Gateway", gateway, new JsonObject
        {
            ["gatewayClassName"] = "konsul",
            ["infrastructure"] = new JsonObject { ["parametersRef"] = parametersRef },
            ["allowedListeners"] = groups.Count == 1 ? null : new JsonObject { ["namespaces"] = new JsonObject { ["from"] = "Same" } },
            ["listeners"] = groups[0],
        });
        foreach (var (index, listeners) in groups.Index().Skip(1))
        {
            var spec = new JsonObject { ["parentRef"] = new JsonObject { ["name"] = gateway.Name }, ["listeners"] = listeners };
            output.Add(OutputResources.GatewayApi, "ListenerSet", gateway with { Name = SetName(index) }, spec);
        }

        WriteGrants(groups.Count == 1 ? ["Gateway"] : ["Gateway", "ListenerSet"]);
    }

    private string SetName(int group) => $"{gateway.Name}-{group + 1}";

    private JsonObject Attach(Listener wanted, NginxServer server)
    {
        if (_listeners.FindIndex(listener => listener.Name == wanted.Name) is var index && index < 0)
        {
            index = _listeners.Count;
            _listeners.Add(wanted);
        }

        _listeners[index].Namespaces.UnionWith(server.Ingresses.Select(ingress => ingress.Name.Namespace));
        var group = index / MaxListeners;
        return new JsonObject
        {
            ["kind"] = group == 0 ? null : "ListenerSet",
            ["name"] = group == 0 ? gateway.Name : SetName(group),
            ["namespace"] = gateway.Namespace,
            ["sectionName"] = wanted.Name,
        };
    }

    private JsonObject ToJson(Listener listener) => new()
    {
        ["name"] = listener.Name,
        ["protocol"] = listener.Protocol,
        ["port"] = listener.Protocol == "HTTP" ? 80 : 443,
        ["hostname"] = listener.Host.Length == 0 ? null : listener.Host,
        ["tls"] = listener switch
        {
            { Certificate: { } secret } => new JsonObject { ["certificateRefs"] = new JsonArray(ReferenceTo(secret)) },
            { Protocol: "TLS" } => new JsonObject { ["mode"] = "Passthrough" },
            _ => null,
        },
        ["allowedRoutes"] = listener.Namespaces.SetEquals([gateway.Namespace]) ? null : AllowedRoutes(listener.Namespaces),
    };

    private JsonObject ReferenceTo(ObjectName secret) =>
        new() { ["name"] = secret.Name, ["namespace"] = secret.Namespace == gateway.Namespace ? null : secret.Namespace };

    private static JsonObject AllowedRoutes(IEnumerable<string> namespaces)
    {
        var byName = new JsonObject
        {
            ["key"] = "kubernetes.io/metadata.name",
            ["operator"] = "In",
            ["values"] = Filters.Strings(namespaces),
        };
        var selector = new JsonObject { ["matchExpressions"] = new JsonArray(byName) };
        return new() { ["namespaces"] = new JsonObject { ["from"] = "Selector", ["selector"] = selector } };
    }

    /// <summary>Lets the listeners read their Secrets in other namespaces, and no others.</summary>
    private void WriteGrants(string[] kinds)
    {
        var secrets = _listeners.Select(listener => listener.Certificate).OfType<ObjectName>().Distinct();
        foreach (var inNamespace in secrets.Where(secret => secret.Namespace != gateway.Namespace).GroupBy(secret => secret.Namespace))
        {
            foreach (var granted in inNamespace.Chunk(MaxGranted))
            {
                var from = kinds.Select(
                    kind => new JsonObject { ["group"] = RouteParser.Group, ["kind"] = kind, ["namespace"] = gateway.Namespace });
                var to = granted.Select(secret => new JsonObject { ["group"] = "", ["kind"] = "Secret", ["name"] = secret.Name });
                var spec = new JsonObject { ["from"] = new JsonArray([.. from]), ["to"] = new JsonArray([.. to]) };
                output.Add($"{RouteParser.Group}/v1beta1", "ReferenceGrant", new(inNamespace.Key, $"{gateway.Name}-certificates"), spec);
            }
        }
    }

    /// <param name="Host">Empty for any.</param>
    private sealed record Listener(string Protocol, string Host, ObjectName? Certificate)
    {
        /// <summary>A dot follows the protocol for a wildcard, and a hyphen otherwise, so no two hosts have the same.</summary>
        public string Name { get; } = Protocol.ToLowerInvariant() + Host switch { "" => "", ['*', ..] => Host[1..], _ => $"-{Host}" };

        /// <summary>Those of its routes.</summary>
        public SortedSet<string> Namespaces { get; } = new(StringComparer.Ordinal);
    }
}
