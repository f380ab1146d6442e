using System.Net;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Peerings;
using Konsul.Mesh.State.Queries;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>Properties of a service's instances, other than endpoints, that affect callers. They rarely change.</summary>
internal sealed record ServiceFacts
{
    /// <summary>The protocol that its sidecars registered; auto if none did.</summary>
    public ServiceProtocol Protocol { get; private init; }

    public IPAddress? VirtualAddress { get; private init; }

    /// <summary>The qualified identities of its instances, sorted.</summary>
    public IReadOnlyList<string> Identities { get; private init; } = [];

    public bool HasUnmeshedPods { get; private init; }

    /// <summary>Whether the mesh can serve it. While only pods without a sidecar are ready, kube-proxy must.</summary>
    public bool IsMeshed { get; private init; }

    /// <summary>Its ready pods, if none has a sidecar but a meshed pod is starting, failing or leaving; otherwise empty.</summary>
    public IReadOnlyList<Endpoint> PassthroughPods { get; private init; } = [];

    public static ServiceFacts Of(ImportedService? import) => new() { Protocol = import?.Protocol ?? default, IsMeshed = true };

    public static ServiceFacts Of(StateView view, string service, EndpointCache endpointCache)
    {
        var catalog = view.Catalog;
        var instances = catalog.ConnectInstances(service).Concat(GatewayLink.TerminatingInstances(view, service)).ToList();
        var unmeshedNodes = catalog.Instances(service).Where(i => PodRecords.IsUnmeshed(catalog, i)).Select(i => i.Node).ToHashSet();
        var hasUnmeshed = unmeshedNodes.Count > 0;
        var isMeshed = hasUnmeshed
            ? EndpointsTranslator.Translate(view, service, endpointCache: endpointCache).Any(e => !e.IsDirectOnly)
            : instances.Any(i => PodRecords.Serves(catalog, i));
        var isInTransition = hasUnmeshed && !isMeshed
            && instances.Exists(i => PodRecords.IsOnPod(catalog, i) && !unmeshedNodes.Contains(i.Node));
        return new ServiceFacts
        {
            Protocol = catalog.ConnectInstances(service).Select(i => i.Proxy?.Protocol ?? ServiceProtocol.Auto)
                .FirstOrDefault(p => p != ServiceProtocol.Auto),
            VirtualAddress = catalog.MeshAddress(service),
            Identities = [.. instances.Select(i => PodRecords.IdentityOf(catalog, i, service)).Distinct().Order(StringComparer.Ordinal)],
            HasUnmeshedPods = hasUnmeshed,
            IsMeshed = isMeshed,
            PassthroughPods = isInTransition ? EndpointsTranslator.OfUnmeshedPods(view, service) : [],
        };
    }

    public bool Equals(ServiceFacts? other) =>
        other is not null && (Protocol, HasUnmeshedPods, IsMeshed) == (other.Protocol, other.HasUnmeshedPods, other.IsMeshed)
        && Equals(VirtualAddress, other.VirtualAddress) && Identities.SequenceEqual(other.Identities)
        && PassthroughPods.SequenceEqual(other.PassthroughPods);

    public override int GetHashCode() => HashCode.Combine(Protocol, VirtualAddress, HasUnmeshedPods, IsMeshed);
}
