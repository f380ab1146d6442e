using System.Text.Json.Nodes;

namespace Konsul.Mesh.Aspire.Hosting;

/// <summary>
/// Who may call one member, for the development server and for Kubernetes.
///
/// A member without an external endpoint denies all other callers explicitly. It is thereby closed whatever a cluster's default policy
/// is, and it keeps a resource when it loses its last caller, so that applying the published file revokes that caller. An external member
/// has no such rule, which would outrank the wildcard intention of an ingress gateway.
/// </summary>
internal sealed record ServiceIntentions(string Destination, IReadOnlyList<string> Callers, bool DeniesOthers)
{
    public static List<ServiceIntentions> Of(CallGraph graph) =>
    [
        .. from member in graph.Members
           let callers = graph.CallersOf(member).Select(caller => caller.Service).Order(StringComparer.Ordinal).ToList()
           where callers.Count > 0 || !member.IsExternal
           select new ServiceIntentions(member.Service, callers, DeniesOthers: !member.IsExternal),
    ];

    /// <summary>The body of <c>PUT /v1/config</c>.</summary>
    public JsonObject ToConfigEntry()
    {
        var sources = new JsonArray();
        foreach (var caller in Callers)
        {
            sources.Add(new JsonObject { ["Name"] = caller, ["Action"] = "allow" });
        }

        if (DeniesOthers)
        {
            sources.Add(new JsonObject { ["Name"] = "*", ["Namespace"] = "*", ["Action"] = "deny" });
        }

        return new JsonObject { ["Kind"] = "service-intentions", ["Name"] = Destination, ["Sources"] = sources };
    }

    /// <summary>The lines of a YAML document. Aspire's names need no escaping, but quotes keep a name such as "no" a string.</summary>
    public IEnumerable<string> ToKubernetesResource()
    {
        yield return "---";
        yield return "apiVersion: konsul.io/v1alpha1";
        yield return "kind: ServiceIntentions";
        yield return $$"""metadata: {name: "{{Destination}}"}""";
        yield return "spec:";
        yield return $$"""  destination: {name: "{{Destination}}"}""";
        yield return "  sources:";
        foreach (var caller in Callers)
        {
            yield return $$"""    - {name: "{{caller}}", action: allow}""";
        }

        if (DeniesOthers)
        {
            yield return """    - {name: "*", namespace: "*", action: deny}""";
        }
    }
}
