using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Kubernetes.Trust;

namespace Konsul.Mesh.Kubernetes.Gateways;

/// <summary>The Kubernetes objects that run a Gateway. It owns them, so the garbage collector deletes them with it.</summary>
internal static class GatewayObjects
{
    public static readonly ResourceType Accounts = new("", "v1", "serviceaccounts");
    public static readonly ResourceType Secrets = new("", "v1", "secrets");
    public static readonly ResourceType Deployments = new("apps", "v1", "deployments");
    public static readonly ResourceType Budgets = new("policy", "v1", "poddisruptionbudgets");
    public static readonly ResourceType Services = new("", "v1", "services");

    private static readonly JsonSerializerOptions Sparse = new() { DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull };

    /// <summary>Otherwise a rollout counts the pods that it is about to remove, and can leave all new ones on one node.</summary>
    private static readonly string[] SameRevision = ["pod-template-hash"];

    /// <summary>In the order in which to apply them. A rejected Gateway that is running still gets its certificates.</summary>
    public static List<(ResourceType Type, JsonNode Body)> Of(GatewayState gateway, ProxyUser user, InjectorConfig config)
    {
        var data = gateway.Files.All;
        var secret = Create(gateway, Secrets, "Secret", new { data });
        if (gateway.Rejected is not null)
            return gateway.Certificates is null ? [] : [secret];

        var selector = new { matchLabels = Selector(gateway) };
        var deployment = new
        {
            replicas = gateway.Parameters.Replicas,
            selector,
            strategy = new { rollingUpdate = new { maxSurge = "25%", maxUnavailable = 0 } },
            template = Template(gateway, user, config),
        };
        return
        [
            Create(gateway, Accounts, "ServiceAccount", new { automountServiceAccountToken = false }),
            secret,
            Create(gateway, Services, "Service", new { spec = ServiceSpec(gateway) }, gateway.Parameters.ServiceAnnotations),
            Create(gateway, Deployments, "Deployment", new { spec = deployment }),
            Create(gateway, Budgets, "PodDisruptionBudget", new { spec = new { maxUnavailable = 1, selector } }),
        ];
    }

    private static JsonNode Template(GatewayState gateway, ProxyUser user, InjectorConfig config)
    {
        var spec = GatewayPod.Spec(gateway.Workload, user, gateway.Parameters.Resources, gateway.Parameters.Options, config);
        foreach (var (field, value) in gateway.Parameters.PodSpec())
            spec[field] = value?.DeepClone();
        spec["topologySpreadConstraints"] = new JsonArray(ToJson(new
        {
            maxSkew = 1,
            topologyKey = "kubernetes.io/hostname",
            whenUnsatisfiable = "ScheduleAnyway",
            matchLabelKeys = SameRevision,
            labelSelector = new { matchLabels = Selector(gateway) },
        }));

        var annotations = new Dictionary<string, string>(gateway.Annotations) { [Annotations.ServiceName] = gateway.Workload };
        if (config.PrometheusAnnotations && annotations.TryAdd("prometheus.io/scrape", "true"))
            annotations["prometheus.io/port"] = $"{SidecarDefaults.HealthPort}";
        var labels = new Dictionary<string, string>(Labels(gateway)) { [Annotations.Inject] = "disabled" };
        return ToJson(new { metadata = new { labels, annotations }, spec });
    }

    private static JsonObject ServiceSpec(GatewayState gateway)
    {
        var spec = gateway.Parameters.ServiceSpec();
        spec["selector"] = ToJson(Selector(gateway));
        spec["ports"] = ToJson(gateway.Listeners.Where(l => l.IsAccepted).DistinctBy(l => l.Port).Select(l => new
        {
            name = $"{l.Protocol.ToLowerInvariant()}-{l.Port}",
            protocol = "TCP",
            port = l.Port,
            targetPort = l.Port,
            nodePort = gateway.Parameters.NodePorts.GetValueOrDefault($"{l.Port}"),
        }));
        if (gateway.Addresses is [.., var address])
            spec["loadBalancerIP"] = address;
        return spec;
    }

    private static (ResourceType, JsonNode) Create(
        GatewayState gateway, ResourceType type, string kind, object fields, Dictionary<string, string>? defaults = null)
    {
        var (body, owner) = (ToJson(fields), gateway.Resource);
        (body["apiVersion"], body["kind"]) = ($"{type.Group}/{type.Version}".TrimStart('/'), kind);
        body["metadata"] = ToJson(new
        {
            name = gateway.Workload,
            labels = Labels(gateway),

            // On the ServiceAccount, the annotation would claim another identity.
            annotations = gateway.Annotations.UnionBy(defaults ?? [], a => a.Key)
                .Where(a => a.Key != Annotations.ServiceName).ToDictionary(),
            ownerReferences = new[]
            {
                new { apiVersion = owner.ApiVersion, kind = owner.Kind, name = owner.Name(), uid = owner.Uid(), controller = true },
            },
        });
        return (type, body);
    }

    private static Dictionary<string, string> Selector(GatewayState gateway) => new() { [Annotations.Gateway] = gateway.Workload };

    private static Dictionary<string, string> Labels(GatewayState gateway) => new(gateway.Labels)
    {
        [Annotations.Gateway] = gateway.Workload,
        [ManagedObjects.ManagedByLabel] = ManagedObjects.Manager,
        ["gateway.networking.k8s.io/gateway-name"] = gateway.Resource.Name() is { Length: <= 63 } name ? name : gateway.Workload,
    };

    private static JsonNode ToJson(object value) => JsonSerializer.SerializeToNode(value, Sparse)!;
}
