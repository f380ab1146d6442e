using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.ConfigFiles;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Model.ConfigFiles;

namespace Konsul.Mesh.Cli.Commands.Migrate.Ingress;

/// <summary>Collects the resources to print. Each gets a name of its own, and must be one that the controller accepts.</summary>
internal sealed class OutputResources(IngressReport report)
{
    public const string GatewayApi = $"{RouteParser.Group}/v1";

    /// <summary>Leaves room for a number within Kubernetes' 253 characters.</summary>
    private const int MaxNameLength = 240;

    private readonly HashSet<(string Kind, ObjectName Name)> _names = [];
    private readonly List<JsonObject> _all = [];

    /// <summary>What others refer to comes first, so that no rule lacks its filter while kubectl applies them.</summary>
    public List<JsonObject> All => [.. _all.OrderBy(resource => $"{resource["kind"]}".EndsWith("Route", StringComparison.Ordinal))];

    /// <param name="content">Null members are left out.</param>
    /// <returns>The name, with a number if the wanted one is taken.</returns>
    public string Add(string apiVersion, string kind, ObjectName wanted, JsonObject content, string field = "spec")
    {
        var stem = wanted.Name[..Math.Min(wanted.Name.Length, MaxNameLength)].TrimEnd('-', '.');
        var name = wanted with { Name = stem };
        for (var number = 2; !_names.Add((kind, name)); number++)
            name = wanted with { Name = $"{stem}-{number}" };

        RemoveNulls(content);
        _all.Add(new JsonObject
        {
            ["apiVersion"] = apiVersion,
            ["kind"] = kind,
            ["metadata"] = new JsonObject { ["name"] = name.Name, ["namespace"] = name.Namespace },
            [field] = content,
        });
        return name.Name;
    }

    /// <inheritdoc cref="Add"/>
    public string AddFilter(SourceIngress source, string suffix, JsonObject spec)
    {
        var name = Add(KubernetesResources.ApiVersion, RouteFilterParser.Kind, NameFor(source, suffix), spec);
        Check(source, RouteFilterParser.Kind, () => RouteFilterParser.Parse(new SpecNode(spec.Reparsed(), "spec"), source.Name.Namespace));
        return name;
    }

    public void AddRoute(SourceIngress source, string suffix, JsonObject spec)
    {
        Add(GatewayApi, "HTTPRoute", NameFor(source, suffix), spec);
        Check(source, "HTTPRoute", () =>
        {
            if (RouteParser.ParseForGateway(grpc: false, source.Name.Namespace, spec.Reparsed()).InvalidRule is { } invalid)
                report.Fail($"{source}", $"its HTTPRoute would be invalid: {invalid.Message}");
        });
    }

    /// <summary>The routes rank their rules as nginx does, so these are holes that the Ingresses have too.</summary>
    public void WarnOfShadowedRules()
    {
        var routes = new GatewayRouteSet();
        _all.ForEach(resource => routes.Add(resource.Reparsed()));
        foreach (var warning in routes.Warnings())
            report.Warn("as in ingress-nginx", warning);
    }

    private static ObjectName NameFor(SourceIngress source, string suffix) => source.Name with { Name = source.Name.Name + suffix };

    private static void RemoveNulls(JsonNode? node)
    {
        if (node is JsonObject members)
        {
            foreach (var name in members.Where(member => member.Value is null).Select(member => member.Key).ToList())
                members.Remove(name);
        }

        foreach (var child in (node as JsonObject)?.Select(member => member.Value) ?? node as JsonArray ?? [])
            RemoveNulls(child);
    }

    private void Check(SourceIngress source, string kind, Action parse)
    {
        try
        {
            parse();
        }
        catch (SpecException e)
        {
            report.Fail($"{source}", $"its {kind} would be invalid: {e.Message}");
        }
    }
}
