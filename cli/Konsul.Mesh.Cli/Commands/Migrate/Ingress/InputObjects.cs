using System.Text.Json.Nodes;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Cli.Commands.Migrate.Ingress;

/// <summary>The Kubernetes objects of the input that a migration reads.</summary>
internal sealed class InputObjects
{
    private static readonly string[] Kinds = ["Ingress", "Service", "ConfigMap", "BackendTLSPolicy"];

    private readonly Dictionary<(string Kind, ObjectName Name), JsonObject> _objects = [];

    /// <exception cref="CliException">A name is invalid, or two different objects have the same.</exception>
    public InputObjects(IEnumerable<JsonObject> objects, string defaultNamespace)
    {
        DefaultNamespace = defaultNamespace;
        foreach (var item in objects.Select(WithKind).Where(item => Kinds.Contains(item.TextAt("kind"))))
        {
            var (kind, ns) = (item.TextAt("kind")!, item.TextAt("metadata", "namespace"));
            var name = new ObjectName(string.IsNullOrEmpty(ns) ? defaultNamespace : ns, item.TextAt("metadata", "name") ?? "");
            if (kind == "Ingress" && !(ObjectName.IsValid(name.Namespace) && ObjectName.IsValid(name.Name)))
                throw new CliException(CliExit.BadFile, $"Ingress \"{DisplayText.Of($"{name}")}\" needs a valid namespace and name");
            if (!_objects.TryAdd((kind, name), item.Reparsed()) && !JsonNode.DeepEquals(Find(kind, name), item.Reparsed()))
                throw new CliException(CliExit.BadFile, $"the input has two different versions of the {kind} {name}");
        }
    }

    public string DefaultNamespace { get; }

    public IEnumerable<(ObjectName Name, JsonObject Json)> OfKind(string kind) =>
        _objects.Where(item => item.Key.Kind == kind).Select(item => (item.Key.Name, item.Value));

    public JsonObject? Find(string kind, ObjectName name) => _objects.GetValueOrDefault((kind, name));

    /// <returns>Null if the input lacks the ConfigMap.</returns>
    public Dictionary<string, string>? DataOf(ObjectName configMap) =>
        Find("ConfigMap", configMap) is { } found ? new SpecNode(found["data"], $"ConfigMap {configMap}: data").Map : null;

    /// <param name="written">A port's number or name. ingress-nginx also takes its targetPort.</param>
    /// <returns>Null if the input lacks the Service, or the Service lacks the port.</returns>
    public int? PortNumber(ObjectName service, string written)
    {
        string[] fields = ["port", "targetPort", "name"];
        var found = Find("Service", service).ObjectsAt("spec", "ports").FirstOrDefault(port => fields.Any(f => $"{port[f]}" == written));
        return found is null ? null : new SpecNode(found["port"], $"Service {service}: spec.ports.port").Number(1, ushort.MaxValue);
    }

    public bool HasTlsPolicy(ObjectName service) => OfKind("BackendTLSPolicy").Any(policy => policy.Name.Namespace == service.Namespace
        && policy.Json.ObjectsAt("spec", "targetRefs").Any(target => target.TextAt("name") == service.Name));

    /// <summary>The items of an IngressList, as the API server sends it, have neither a kind nor a version.</summary>
    private static JsonObject WithKind(JsonObject item)
    {
        var list = item.Parent?.Parent;
        item["apiVersion"] ??= list.TextAt("apiVersion");
        item["kind"] ??= list.TextAt("kind")?[..^"List".Length];
        return item;
    }
}
