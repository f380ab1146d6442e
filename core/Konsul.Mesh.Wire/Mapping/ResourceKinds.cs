using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Mapping;

/// <summary>The supported resource types, in the order that additions are sent: dependencies first.</summary>
public static class ResourceKinds
{
    public static IReadOnlyList<ResourceType> InOrder { get; } =
    [
        ResourceType.Cluster, ResourceType.Endpoints, ResourceType.TrustBundle, ResourceType.Intentions, ResourceType.RateLimits,
        ResourceType.RouteTable, ResourceType.Route, ResourceType.Listener,
    ];

    public static bool IsKnown(ResourceType type) => InOrder.Contains(type);

    /// <summary>The type in words, as errors, logs and metrics show it.</summary>
    public static string Label(ResourceType type) => type switch
    {
        ResourceType.Listener => "listener",
        ResourceType.Route => "route",
        ResourceType.Cluster => "cluster",
        ResourceType.Endpoints => "endpoints",
        ResourceType.TrustBundle => "trust bundle",
        ResourceType.Intentions => "intentions",
        ResourceType.RateLimits => "rate limits",
        ResourceType.RouteTable => "route table",
        ResourceType.Directory => "directory",
        _ => "unknown",
    };
}
