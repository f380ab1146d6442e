using System.Text.Json.Nodes;
using k8s.Models;
using Konsul.Mesh.Formats;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Kubernetes.Gateways;

/// <summary>The settings of a Gateway's Deployment and Service. The API server validates those that pass through to it.</summary>
internal sealed class GatewayParameters
{
    private static readonly string[] PodFields = ["nodeSelector", "tolerations", "affinity", "priorityClassName"];

    private static readonly string[] ServiceFields =
        ["type", "externalTrafficPolicy", "loadBalancerClass", "loadBalancerSourceRanges", "ipFamilyPolicy"];

    private readonly SpecNode _data;

    public GatewayParameters()
        : this(JsonNode.Parse("""
            {"replicas": 2, "service": {"type": "LoadBalancer"},
             "resources": {"requests": {"cpu": "100m", "memory": "128Mi"}, "limits": {"memory": "1Gi"}}}
            """)!)
    {
    }

    private GatewayParameters(JsonNode data)
    {
        _data = new SpecNode(data, "data").Only(["replicas", "resources", "service", "options", .. PodFields]);
        var (service, ports) = (_data["service"].Only(["annotations", "nodePorts", .. ServiceFields]), _data["service"]["nodePorts"]);
        service["type"].OneOf("LoadBalancer", "NodePort", "ClusterIP");
        Replicas = $"{_data["replicas"].Json}" == "auto" ? null : _data["replicas"].Number(0, 10_000);
        Resources = _data["resources"].Only("requests", "limits").Json?.AsObject() ?? [];
        (ServiceAnnotations, Options) = (service["annotations"].Map, _data["options"].Map);
        NodePorts = ports.Map.Keys.ToDictionary(
            port => ushort.TryParse(port, out _) ? port : throw ports[port].Error("is not a listener's port number"),
            port => ports[port].Number(1, ushort.MaxValue));
        foreach (var name in Options.Keys)
        {
            if (name is "" or ['-', ..] || !name.All(c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c == '-'))
                throw _data["options"][name].Error("must be an option of konsul-proxy without the dashes, such as trusted-hops");
            if (GatewayPod.ReservedOptions.Contains(name))
                throw _data["options"][name].Error("is managed by the controller");
        }
    }

    /// <summary>Null leaves the number to an autoscaler.</summary>
    public int? Replicas { get; }

    public JsonObject Resources { get; }

    public Dictionary<string, string> Options { get; }

    public Dictionary<string, string> ServiceAnnotations { get; }

    /// <summary>By listener port.</summary>
    public Dictionary<string, int?> NodePorts { get; }

    public JsonObject PodSpec() => Pick(_data, PodFields);

    public JsonObject ServiceSpec() => Pick(_data["service"], ServiceFields);

    /// <summary>Merges a ConfigMap, each of whose values is YAML, over these settings (RFC 7386).</summary>
    /// <exception cref="SpecException">A key is unknown or invalid.</exception>
    public GatewayParameters With(V1ConfigMap map)
    {
        var patch = new JsonObject();
        foreach (var (key, text) in map.Data ?? new Dictionary<string, string>())
        {
            try
            {
                var documents = YamlDocuments.Parse(text.TrimStart('\uFEFF'));
                patch[key] = documents.Count > 1
                    ? throw new ConfigFileException(documents[1].Line, "expected one YAML document")
                    : documents.FirstOrDefault()?.ToJson((json, name, value) => json[name] = value);
            }
            catch (ConfigFileException e)
            {
                throw new SpecException($"data.{key}", e.Message);
            }
        }

        return map.BinaryData?.Keys.FirstOrDefault() is { } binary
            ? throw new SpecException($"binaryData.{binary}", "must be UTF-8 text")
            : new(Merge(_data.Json, patch));
    }

    private static JsonNode Merge(JsonNode? target, JsonNode patch)
    {
        if (patch is not JsonObject members)
            return patch.DeepClone();
        var merged = (target as JsonObject)?.DeepClone().AsObject() ?? [];
        foreach (var (name, value) in members)
        {
            if (value is null)
                merged.Remove(name);
            else
                merged[name] = Merge(merged[name], value);
        }

        return merged;
    }

    private static JsonObject Pick(SpecNode node, string[] fields) =>
        new(fields.Where(name => node[name].IsSet).Select(name => KeyValuePair.Create(name, node[name].Json?.DeepClone())));
}
