using k8s.Models;
using Konsul.Mesh.Injection;

namespace Konsul.Mesh.Kubernetes.Catalog;

/// <summary>
/// Relates the pods, Services and EndpointSlices of one namespace without scanning. Each setter takes null for a deleted object and
/// returns the names of the pods whose records may have changed. Not thread-safe.
/// </summary>
internal sealed class NamespaceIndex
{
    private readonly Dictionary<string, V1Pod> _pods = [];
    private readonly Dictionary<string, V1Service> _services = [];
    private readonly Dictionary<string, V1EndpointSlice> _slices = [];
    private readonly MultiMap<(string, string)> _podsByLabel = new();
    private readonly MultiMap<string> _podsByIdentity = new();
    private readonly MultiMap<string> _podsByTarget = new();
    private readonly MultiMap<string> _podsByHost = new();
    private readonly MultiMap<(string, string)> _servicesByLabel = new();
    private readonly MultiMap<string> _slicesByTarget = new();
    private readonly MultiMap<string> _slicesByService = new();

    /// <summary>By Service, the slices that have a ready endpoint.</summary>
    private readonly MultiMap<string> _readySlices = new();

    public IEnumerable<string> Pods => _pods.Keys;

    public IEnumerable<string> PodsOn(string node) => _podsByHost[node];

    public IEnumerable<V1Pod> PodsOf(SliceEndpoint endpoint) => _podsByTarget[endpoint.Target].Select(pod => _pods[pod]);

    public IEnumerable<V1EndpointSlice> SlicesOf(string service) => _slicesByService[service].Select(slice => _slices[slice]);

    /// <summary>The pods that a Service selects or its slices list. Some may repeat.</summary>
    public IEnumerable<V1Pod> PodsBehind(V1Service service) =>
        SelectedBy(service).Select(pod => _pods[pod]).Concat(SlicesOf(service.Name()).SelectMany(SliceEndpoint.Of).SelectMany(PodsOf));

    public PodInputs? InputsOf(string name, V1Namespace? ns)
    {
        if (!_pods.TryGetValue(name, out var pod))
            return null;
        var slices = SliceEndpoint.TargetsOf(pod).SelectMany(target => _slicesByTarget[target]).Distinct().Order(StringComparer.Ordinal)
            .Select(slice => _slices[slice]).ToList();
        var services = Pairs(pod.Labels()).SelectMany(label => _servicesByLabel[label])
            .Concat(slices.Select(SliceEndpoint.ServiceOf)).Append(IdentityOf(pod)).Distinct()
            .Select(service => _services.GetValueOrDefault(service)).OfType<V1Service>();
        return new PodInputs(pod, ns, [.. services], slices)
        {
            UnreadyServices = [.. slices.Select(SliceEndpoint.ServiceOf).Where(service => UsesDraining(service, pod))],
        };
    }

    public IEnumerable<string> SetPod(string name, V1Pod? pod)
    {
        if (_pods.Remove(name, out var old))
        {
            _podsByIdentity.Remove(IdentityOf(old), name);
            _podsByHost.Remove(old.Spec.NodeName ?? "", name);
            foreach (var target in SliceEndpoint.TargetsOf(old))
                _podsByTarget.Remove(target, name);
            foreach (var label in Pairs(old.Labels()))
                _podsByLabel.Remove(label, name);
        }

        if (pod is not null)
        {
            _pods[name] = pod;
            _podsByIdentity.Add(IdentityOf(pod), name);
            _podsByHost.Add(pod.Spec.NodeName ?? "", name);
            foreach (var target in SliceEndpoint.TargetsOf(pod))
                _podsByTarget.Add(target, name);
            foreach (var label in Pairs(pod.Labels()))
                _podsByLabel.Add(label, name);
        }

        return [name];
    }

    public IEnumerable<string> SetService(string name, V1Service? service)
    {
        _services.Remove(name, out var old);
        foreach (var label in Pairs(old?.Spec.Selector))
            _servicesByLabel.Remove(label, name);
        if (service is not null)
            _services[name] = service;

        // A selected pod has every label of the selector, so one entry finds the Service. The rarest keeps lookups short.
        if (service?.HasSelector() == true)
            _servicesByLabel.Add(Pairs(service.Spec.Selector).MinBy(l => (_servicesByLabel[l].Count, _podsByLabel[l].Count)), name);

        // New endpoints first: a selector that moves may take several transactions, and none may leave the Service empty.
        return
        [
            .. SelectedBy(service), .. SelectedBy(old), .. _podsByIdentity[name],
            .. SlicesOf(name).SelectMany(SliceEndpoint.Of).SelectMany(e => _podsByTarget[e.Target]),
        ];
    }

    public IEnumerable<string> SetSlice(string name, V1EndpointSlice? slice)
    {
        if (_slices.Remove(name, out var old))
            _slicesByService.Remove(SliceEndpoint.ServiceOf(old), name);
        if (slice is not null)
        {
            _slices[name] = slice;
            _slicesByService.Add(SliceEndpoint.ServiceOf(slice), name);
        }

        var (before, after) = (SliceEndpoint.Of(old).ToHashSet(), SliceEndpoint.Of(slice).ToHashSet());
        foreach (var endpoint in before)
            _slicesByTarget.Remove(endpoint.Target, name);
        foreach (var endpoint in after)
            _slicesByTarget.Add(endpoint.Target, name);
        if (PortsOf(old).SequenceEqual(PortsOf(slice)))
            before.SymmetricExceptWith(after);
        else
            before.UnionWith(after);
        return before.Concat(SetReadiness(name, old, slice)).SelectMany(e => _podsByTarget[e.Target]);
    }

    private bool IsNodeLocal(string service) => _services.GetValueOrDefault(service)?.IsNodeLocal() == true;

    private bool UsesDraining(string service, V1Pod pod) => _readySlices[service].Count == 0
        || (IsNodeLocal(service) && pod.DeletionTimestamp() is not null
            && !SlicesOf(service).SelectMany(SliceEndpoint.Of).Any(e => e.Ready && e.Node == pod.Spec.NodeName));

    /// <returns>The draining endpoints of a Service that may have gained its first ready endpoint or lost its last.</returns>
    private List<SliceEndpoint> SetReadiness(string name, V1EndpointSlice? old, V1EndpointSlice? slice)
    {
        var services = new[] { old, slice }.OfType<V1EndpointSlice>().Select(SliceEndpoint.ServiceOf).Distinct()
            .Select(service => (Name: service, WasReady: _readySlices[service].Count > 0)).ToList();
        services.ForEach(service => _readySlices.Remove(service.Name, name));
        if (slice?.Endpoints?.Any(SliceEndpoint.IsReady) == true)
            _readySlices.Add(SliceEndpoint.ServiceOf(slice), name);
        return
        [
            .. services.Where(s => s.WasReady != (_readySlices[s.Name].Count > 0) || IsNodeLocal(s.Name))
                .SelectMany(s => SlicesOf(s.Name)).SelectMany(SliceEndpoint.Of).Where(e => e.IsDraining),
        ];
    }

    private IEnumerable<string> SelectedBy(V1Service? service) => service?.HasSelector() == true
        ? Pairs(service.Spec.Selector).Select(l => _podsByLabel[l]).MinBy(pods => pods.Count)!.Where(pod => service.Selects(_pods[pod]))
        : [];

    private static string IdentityOf(V1Pod pod) => pod.GetAnnotation(Annotations.ServiceName) ?? "";

    private static IEnumerable<(string, string)> Pairs(IDictionary<string, string>? labels) => labels?.Select(l => (l.Key, l.Value)) ?? [];

    private static IEnumerable<(string, int?)> PortsOf(V1EndpointSlice? slice) => slice?.Ports?.Select(p => (p.Name, p.Port)) ?? [];
}
