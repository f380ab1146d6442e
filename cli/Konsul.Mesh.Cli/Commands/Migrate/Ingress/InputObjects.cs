using System.Text.Json.Nodes;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Injection;

namespace Konsul.Mesh.Cli.Commands.Migrate.Ingress;

/// <summary>The Kubernetes objects of the input. Of two with one name, the later counts, as it does for kubectl.</summary>
internal sealed class InputObjects
{
    private readonly Dictionary<(string Kind, ObjectName Name), JsonObject> _objects = [];

    public InputObjects(IEnumerable<JsonObject> objects, string defaultNamespace)
    {
        DefaultNamespace = defaultNamespace;
        foreach (var item in objects.Where(item => item.TextAt("kind") is "Ingress" or "Service" or "ConfigMap" or "BackendTLSPolicy"))
        {
            var ns = item.TextAt("metadata", "namespace") is { Length: > 0 } written ? written : defaultNamespace;
            _objects[(item.TextAt("kind")!, new(ns, item.TextAt("metadata", "name") ?? ""))] = item.Reparsed();
        }
    }

    public string DefaultNamespace { get; }

    public IEnumerable<(ObjectName Name, JsonObject Json)> OfKind(string kind) =>
        _objects.Where(item => item.Key.Kind == kind).Select(item => (item.Key.Name, item.Value));

    public JsonObject? Find(string kind, ObjectName name) => _objects.GetValueOrDefault((kind, name));

    /// <returns>Null if the input lacks the ConfigMap.</returns>
    public Dictionary<string, string>? DataOf(ObjectName configMap) =>
        Find("ConfigMap", configMap) is { } found ? new SpecNode(found["data"], $"ConfigMap {configMap}: data").Map : null;

    /// <returns>Null if the input lacks the Service, or the Service lacks the port.</returns>
    public int? PortNumber(ObjectName service, string portName) =>
        Find("Service", service).ObjectsAt("spec", "ports").FirstOrDefault(port => port.TextAt("name") == portName) is { } found
            ? new SpecNode(found["port"], $"Service {service}: spec.ports.port").Number(1, ushort.MaxValue)
            : null;

    public bool HasTlsPolicy(ObjectName service) => OfKind("BackendTLSPolicy").Any(policy => policy.Name.Namespace == service.Namespace
        && policy.Json.ObjectsAt("spec", "targetRefs").Any(target => target.TextAt("name") == service.Name));
}
