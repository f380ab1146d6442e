using System.Security.Cryptography;
using System.Text;
using k8s;
using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Kubernetes.Gateways;

/// <summary>The Gateways and GatewayClasses, and which of them are this controller's. Create it before the cache runs.</summary>
/// <param name="isEnabled">False watches nothing, because the controller's role may not permit it.</param>
internal sealed class GatewayCache(ClusterCache cache, bool isEnabled)
{
    public static readonly ResourceType ClassType = new(RouteParser.Group, "v1", "gatewayclasses");
    public static readonly ResourceType GatewayType = new(RouteParser.Group, "v1", "gateways");

    private const string Suffix = KubernetesCatalog.GatewaySuffix;

    public ResourceCache<CustomResource> Classes { get; } = isEnabled ? cache.Watch(ClassType) : new();

    public ResourceCache<CustomResource> Gateways { get; } = isEnabled ? cache.Watch(GatewayType) : new();

    public static bool IsOurClass(CustomResource resource) => resource.Spec?["controllerName"]?.ToString() == Conditions.ControllerName;

    /// <summary>The name of a Gateway's service in the mesh and of its objects, which must be valid for a Service (RFC 1035).</summary>
    public static string WorkloadOf(string gateway) =>
        gateway.Length <= 63 - Suffix.Length && char.IsAsciiLetter(gateway[0]) && !gateway.Contains('.')
            ? gateway + Suffix
            : $"gw-{gateway[..Math.Min(gateway.Length, 40)].Replace('.', '-')}-{Digest(gateway)}";

    public static string Digest(string text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, 8);

    public static bool IsOwnedBy(IMetadata<V1ObjectMeta>? item, CustomResource gateway) =>
        item?.GetLabel(Annotations.Gateway) is not null && item.OwnerReferences()?.Any(owner => owner.Uid == gateway.Uid()) == true;

    public CustomResource? ClassOf(CustomResource gateway) => Classes.Get("", $"{gateway.Spec?["gatewayClassName"]}");

    /// <summary>A Gateway keeps serving if its class is deleted.</summary>
    public bool IsOurs(CustomResource? gateway) => gateway is not null && gateway.DeletionTimestamp() is null
        && (ClassOf(gateway) is { } known ? IsOurClass(known) : ServiceOf(gateway) is not null);

    public V1Service? ServiceOf(CustomResource gateway) =>
        cache.Services.Get(gateway.Namespace(), WorkloadOf(gateway.Name())) is var service && IsOwnedBy(service, gateway) ? service : null;
}
