using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using k8s;
using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.GatewayApi;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Kubernetes.Gateways;

/// <summary>The Gateways and the resources around them, and which of them are this controller's. Create it before the cache runs.</summary>
internal sealed class GatewayCache
{
    public static readonly ResourceType ClassType = new(RouteParser.Group, "v1", "gatewayclasses");
    public static readonly ResourceType GatewayType = new(RouteParser.Group, "v1", "gateways");

    private const string Suffix = KubernetesCatalog.GatewaySuffix;

    private readonly ClusterCache _cache;

    /// <param name="isEnabled">False watches nothing, because the controller's role may not permit it.</param>
    public GatewayCache(ClusterCache cache, bool isEnabled)
    {
        _cache = cache;
        Classes = isEnabled ? cache.Watch(ClassType) : new();
        Gateways = isEnabled ? cache.Watch(GatewayType) : new();
        ListenerSets = cache.Watch(GatewayTypes.ListenerSets);
        TlsPolicies = cache.Watch(GatewayTypes.BackendTlsPolicies);
        RouteFilters = cache.Watch(GatewayTypes.RouteFilters);
        foreach (var type in isEnabled ? [] : GatewayTypes.All)
            cache.Skip(type);
    }

    public ResourceCache<CustomResource> Classes { get; }

    public ResourceCache<CustomResource> Gateways { get; }

    public ResourceCache<CustomResource> ListenerSets { get; }

    public ResourceCache<CustomResource> TlsPolicies { get; }

    public ResourceCache<CustomResource> RouteFilters { get; }

    /// <summary>The namespace and name of the Gateway that a ListenerSet asks to join; null if its parent is of another kind.</summary>
    public static (string Namespace, string Name)? ParentOf(CustomResource? set) =>
        set?.Spec?["parentRef"] is JsonObject parent
        && parent["kind"]?.ToString() is null or "Gateway" && parent["group"]?.ToString() is null or RouteParser.Group
            ? (parent["namespace"]?.ToString() ?? set.Namespace(), $"{parent["name"]}")
            : null;

    public static bool IsOurClass(CustomResource resource) => resource.Spec?["controllerName"]?.ToString() == Conditions.ControllerName;

    /// <summary>The name of a Gateway's service in the mesh and of its objects, which must be valid for a Service (RFC 1035).</summary>
    public static string WorkloadOf(string gateway) =>
        gateway.Length <= 63 - Suffix.Length && char.IsAsciiLetter(gateway[0]) && !gateway.Contains('.')
            ? gateway + Suffix
            : $"gw-{gateway[..Math.Min(gateway.Length, 40)].Replace('.', '-')}-{Digest(gateway)}";

    public static string Digest(string text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, 8);

    public static bool IsOwnedBy(IMetadata<V1ObjectMeta>? item, CustomResource gateway) =>
        item?.GetLabel(Annotations.Gateway) is not null && item.OwnerReferences()?.Any(owner => owner.Uid == gateway.Uid()) == true;

    /// <summary>The Gateway that a route names, itself or through a ListenerSet.</summary>
    public CustomResource? GatewayOf(RouteSpec.Parent parent)
    {
        var key = parent.IsListenerSet ? ParentOf(ListenerSets.Get(parent.Namespace, parent.Name)) : (parent.Namespace, parent.Name);
        return key is var (ns, name) ? Gateways.Get(ns, name) : null;
    }

    public CustomResource? ClassOf(CustomResource gateway) => Classes.Get("", $"{gateway.Spec?["gatewayClassName"]}");

    /// <summary>A Gateway keeps serving if its class is deleted.</summary>
    public bool IsOurs(CustomResource? gateway) => gateway is not null && gateway.DeletionTimestamp() is null
        && (ClassOf(gateway) is { } known ? IsOurClass(known) : ServiceOf(gateway) is not null);

    public V1Service? ServiceOf(CustomResource gateway) =>
        _cache.Services.Get(gateway.Namespace(), WorkloadOf(gateway.Name())) is var service && IsOwnedBy(service, gateway) ? service : null;
}
