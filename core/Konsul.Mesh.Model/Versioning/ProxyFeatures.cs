using System.Collections.Immutable;

namespace Konsul.Mesh.Model.Versioning;

/// <summary>The features that proxies announce on their discovery stream.</summary>
public static class ProxyFeatures
{
    /// <summary>The features of this build. A server reports a proxy that omits any of those that it knows.</summary>
    public static ImmutableArray<string> Current { get; } =
    [
        "basic_auth", "client_prefixes", ServerFeatures.ConcurrencyLimit, "edge", "egress", "extended_routes", "external_authorization",
        "namespaces", "peering", "traffic_reports",
    ];
}
