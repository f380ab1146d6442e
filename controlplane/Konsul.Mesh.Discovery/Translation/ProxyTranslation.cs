using System.Collections.Immutable;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Resources;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Discovery.Translation;

/// <param name="Service">The service that the proxy stands for.</param>
/// <param name="Resources">The proxy's desired resources.</param>
/// <param name="Topics">The topics that the translation depends on.</param>
public sealed record ProxyTranslation(string Service, ResourceSet Resources, IReadOnlySet<Topic> Topics)
{
    /// <summary>The remote services that it depends on.</summary>
    public IReadOnlySet<RemoteService> Remote { get; init; } = ImmutableHashSet<RemoteService>.Empty;

    /// <summary>
    /// If set, <see cref="Topic.Services"/> matters only when a service in one of these namespaces joins or leaves the mesh, or gains or
    /// loses an identity. An empty set stands for all namespaces.
    /// </summary>
    internal IReadOnlySet<string>? Namespaces { get; init; }

    /// <summary>Services whose instances decide only the endpoints of these clusters, as long as the facts hold.</summary>
    internal IReadOnlyDictionary<string, (ServiceFacts Facts, ClusterTarget[] Clusters)> Refreshable { get; init; } =
        ImmutableDictionary<string, (ServiceFacts, ClusterTarget[])>.Empty;

    /// <summary>Those of <see cref="Topics"/> whose changes <see cref="ProxyTranslator.Refresh"/> handles.</summary>
    internal Topic[] RefreshedTopics { get; init; } = [];

    /// <summary>The clusters that are empty because the token cannot read their instances.</summary>
    internal IEnumerable<string> Unreadable => Resources.Of(Wire.V1.ResourceType.Endpoints).Values
        .Where(r => r.EmptyReason is EmptyReason.Unreadable or EmptyReason.NoReadableSidecar)
        .Select(r => r.Name);

    /// <summary>Null for a gateway.</summary>
    internal OutboundSpec? Spec { get; init; }

    /// <summary>The services of its <see cref="CaptureScope"/>; null unless it is a transparent proxy.</summary>
    internal string[]? Captured { get; init; }

    /// <summary>Whether its captured services are left to the directory.</summary>
    internal bool UsesDirectory { get; init; }

    /// <summary>Whether a sidecar balances any upstream by locality.</summary>
    internal bool PrefersNear { get; init; }

    internal ImmutableArray<DestinationRoute> Destinations { get; init; } = [];
}
