using System.Collections.Immutable;

namespace Konsul.Mesh.Model.Versioning;

/// <summary>The features that proxies announce on their discovery stream.</summary>
public static class ProxyFeatures
{
    /// <summary>The features of this build. Every supported proxy has them, but a 0.5.0 server reports one that omits any.</summary>
    public static ImmutableArray<string> Current { get; } =
    [
        "basic_auth", "client_prefixes", "edge", "egress", "extended_routes", "external_authorization", "namespaces", "peering",
        "traffic_reports",
    ];
}
