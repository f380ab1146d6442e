using System.Net;
using System.Net.Sockets;
using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Kubernetes.Catalog;

/// <summary>Maps a pod to its catalog records (docs/internals/kubernetes.md).</summary>
internal sealed class PodTranslator
{
    /// <summary>A node needs an address, and a sidecar needs its record before the kubelet reports the pod's.</summary>
    private const string NoAddress = "127.0.0.1";

    /// <summary>The catalog's limits.</summary>
    private const int MaxMetaKeys = 64;
    private const int MaxMetaLength = 512;

    private readonly PodInputs _inputs;
    private readonly V1Pod _pod;
    private readonly Action<SyncWarning> _warn;
    private readonly PodAnnotations _annotations;
    private readonly List<IPAddress> _addresses;
    private readonly List<(SliceEndpoint Endpoint, V1EndpointSlice Slice)> _listed;
    private readonly List<V1Service> _services;
    private readonly string? _identity;

    private PodTranslator(PodInputs inputs, Action<SyncWarning> warn)
    {
        (_inputs, _pod, _warn, _annotations) = (inputs, inputs.Pod, warn, new PodAnnotations(inputs.Pod, warn));
        (_addresses, _identity) = (_pod.Addresses(), _annotations.ServiceName());
        _listed = [.. inputs.Slices.SelectMany(slice => SliceEndpoint.Of(slice).Where(e => e.Is(_pod)).Select(e => (e, slice)))];
        _services =
        [
            .. inputs.Services.Where(s => s.Selects(_pod) || Listings(s).Count > 0)
                .OrderBy(s => s.Name(), StringComparer.Ordinal),
        ];
    }

    private string NodeName => KubernetesCatalog.NodeName(_pod.Namespace(), _pod.Name(), _inputs.Cluster);

    private bool HasSidecar => _identity is not null && _pod.IsInjected();

    /// <summary>A pod whose gate opens goes straight from held to ready, ahead of the kubelet.</summary>
    private bool IsReady => (_pod.IsReady() && _pod.DeletionTimestamp() is null) || (_pod.AwaitsKubelet() && !_inputs.Node.IsLost());

    private bool IsHeld => _pod.HasClosedGate() && _pod.HasReadyContainers() && !_inputs.Node.IsLost();

    private bool IsPermissive => _annotations.MutualTlsMode(_services, _inputs.Namespace) == "permissive";

    private string Address => _addresses.FirstOrDefault()?.ToString() ?? NoAddress;

    /// <summary>The node, then each instance followed by its check. Empty if the pod does not belong in the catalog.</summary>
    public static IReadOnlyList<CatalogRecord> Translate(PodInputs inputs, Action<SyncWarning> warn) =>
        inputs.Pod.IsFinished() || inputs.Pod.IsGateway() ? [] : new PodTranslator(inputs, warn).Records();

    private List<CatalogRecord> Records()
    {
        var (ns, tags, labels) = (_pod.Namespace(), _annotations.Tags(), _annotations.Labels());
        foreach (var (key, value) in _pod.GuardMeta())
            labels[key] = value;
        var records = new List<CatalogRecord>();
        var targets = Targets();
        if (_pod.IsProxyless())
            AuditProxyless(targets.FindAll(target => IsXdsPort(target.Port)));
        if (IsPermissiveLibrary(targets))
            _warn(SyncWarning.On(_pod, "InvalidAnnotation", $"{Annotations.MutualTlsMode} has no effect: the library is strict"));
        foreach (var target in targets)
        {
            var instance = new CatalogService(target.Name, target.Name, ns) { Port = target.Port, Tags = tags, Meta = labels };
            records.AddRange(HasSidecar ? instance : WithPolicy(instance, target), Check(instance, target.Problem));
            var needsProxy = target.Name == _identity || IsMeshPort(target.Port);
            if (HasSidecar && needsProxy && Proxy(instance, target) is var proxy)
                records.AddRange(proxy, Check(proxy, target.Problem));
        }

        return records.Count == 0 ? [] : [Node(), .. records];
    }

    /// <summary>The pod's own service first, then one for each other port of a Service that leads to it.</summary>
    private List<Target> Targets()
    {
        var ports = _services.SelectMany(PortsOf).ToList();
        List<Target> targets = [];
        if (_identity is not null && (HasSidecar || _addresses.Count > 0))
        {
            var isServiceName = _inputs.Services.Any(s => s.Name() == _identity && s.TcpPorts().Any());
            var isUp = IsReady || IsHeld;
            var problem = isUp && isServiceName && _addresses.Count > 0 ? KubernetesCatalog.NotAnEndpoint + _identity : Problem(isUp);
            targets.Add(ports.Find(p => p.Name == _identity) ?? new(_identity, _annotations.ServicePort(), ServiceProtocol.Auto, problem));
        }

        foreach (var port in ports.Where(p => p.Name != _identity && _addresses.Count > 0))
        {
            var other = targets.Find(t => t.Name == CatalogService.ProxyName(port.Name) || port.Name == CatalogService.ProxyName(t.Name));
            if (HasSidecar && other is not null)
                _warn(SyncWarning.On(_pod, "NotRegistered", $"Service name \"{port.Name}\" conflicts with \"{other.Name}\" and its proxy"));
            else
                targets.Add(port);
        }

        return targets;
    }

    /// <summary>The slices that Kubernetes derives from a selector lag behind it, and count only while it matches.</summary>
    private List<(SliceEndpoint Endpoint, V1EndpointSlice Slice)> Listings(V1Service service) => _listed.FindAll(l =>
        l.Endpoint.Service == service.Name() && (!service.HasSelector() || service.Selects(_pod) || !SliceEndpoint.IsManaged(l.Slice)));

    private IEnumerable<Target> PortsOf(V1Service service)
    {
        var listed = Listings(service);
        var endpoint = listed.Select(l => l.Endpoint).MaxBy(e => e.Ready);

        // A new pod is in no slice yet, and the slice will say the same.
        var ready = listed.Count > 0
            ? listed.Exists(l => l.Endpoint.Ready || (l.Endpoint.IsDraining && _inputs.UnreadyServices.Contains(service.Name())))
            : service.Spec.PublishNotReadyAddresses == true || IsReady;

        // A slice lists a held pod as not ready, and still does for a moment after its gate has opened.
        ready |= _pod.HasGate() && service.Selects(_pod) && (IsReady || IsHeld);
        foreach (var (qualified, port) in service.CatalogPorts())
        {
            var name = QualifiedName.NameOf(qualified);
            var target = service.Selects(_pod)
                ? port.TargetPort?.Value is { Length: > 0 } text and not "0" ? _pod.ResolvePort(text) : port.Port
                : listed.SelectMany(l => l.Slice.Ports ?? []).FirstOrDefault(p => (p.Name ?? "") == (port.Name ?? ""))?.Port;
            if (ServiceFacts.CheckName(_pod.Namespace(), name) is { } reason)
            {
                _warn(SyncWarning.On(service, "NotRegistered", $"Service name \"{name}\" {reason}"));
            }
            else if (target is { } number)
            {
                if (service.IsExposed() && RefusesPlaintext(number))
                    _warn(ServiceAudit.OfExposed(service));
                var policy = EndpointPolicy.Of(service, port, _pod, endpoint, _inputs.Cluster).ToList();
                yield return new(name, number, port.MeshProtocol(), Problem(ready)) { Policy = policy };
            }
        }
    }

    private bool RefusesPlaintext(int port) =>
        IsXdsPort(port) || _pod.IsLibraryPort(port) || (_pod.IsCaptured() && !_pod.ExcludedPorts().Contains(port) && !IsPermissive);

    /// <summary>Whether calls to a port can use mTLS. A sidecar forwards to any port, but an app serves only its own.</summary>
    private bool IsMeshPort(int port)
    {
        if (_pod.IsProxyless())
            return IsXdsPort(port);
        return !_pod.UsesLibrary() || _pod.IsLibraryPort(port);
    }

    private bool IsPermissiveLibrary(List<Target> targets) => targets.Exists(target => _pod.IsLibraryPort(target.Port)) && IsPermissive;

    /// <summary>Whether the app itself accepts mTLS on a port. A guess from the port's name could make callers send plaintext.</summary>
    private bool IsXdsPort(int port) => port > 0 && _pod.IsProxyless() && !_pod.ExcludedPorts().Contains(port);

    private void AuditProxyless(List<Target> served)
    {
        if (served.Count > 0 && IsPermissive)
            _warn(SyncWarning.On(_pod, "InvalidAnnotation", $"{Annotations.MutualTlsMode} has no effect: a proxyless server is strict"));
        var ports = served.ToLookup(target => target.Port, target => target.Protocol);
        foreach (var port in ports)
        {
            var isUndeclared = ports.Count > 1 && port.All(protocol => protocol == ServiceProtocol.Auto);
            if (isUndeclared || port.Any(protocol => protocol is ServiceProtocol.Http or ServiceProtocol.Tcp))
                _warn(ServiceAudit.OfProxylessPort(_pod, port.Key));
        }
    }

    /// <summary>Whatever a slice says, a pod with a closed gate is never healthy. That would release its version.</summary>
    private string? Problem(bool ready)
    {
        var isCallable = ready && _addresses.Count > 0;
        if (isCallable && IsHeld)
            return GuardedVersions.HeldOutput;
        if (isCallable && !_pod.HasClosedGate())
            return null;
        return _pod.DeletionTimestamp() is not null ? KubernetesCatalog.Terminating : "The pod is not ready";
    }

    private CatalogNode Node()
    {
        var node = new CatalogNode(NodeName, Address)
        {
            Meta = { [KubernetesCatalog.NamespaceKey] = _pod.Namespace(), [KubernetesCatalog.PodUidKey] = _pod.Uid() },
        };
        foreach (var address in _addresses)
            node.TaggedAddresses[address.AddressFamily == AddressFamily.InterNetwork ? "lan_ipv4" : "lan_ipv6"] = address.ToString();
        Set(node.Meta, "region", Label(PodFacts.RegionLabel));
        Set(node.Meta, "zone", Label(PodFacts.ZoneLabel) ?? _listed.Max(l => l.Endpoint.Zone));
        Set(node.Meta, KubernetesCatalog.HostKey, ClusterNames.Qualify(_pod.Spec.NodeName ?? "", _inputs.Cluster));
        Set(node.Meta, KubernetesCatalog.ClusterKey, _inputs.Cluster);

        var servesUnlisted = AnnotationValues.Switch(_pod.GetAnnotation(Annotations.UnlistedPorts));
        if (servesUnlisted == false && IsPermissive)
            _warn(SyncWarning.On(_pod, "InvalidAnnotation", $"{Annotations.UnlistedPorts} closes no port while mTLS is permissive"));

        // Callers must know all excluded ports before they send the others to the sidecar.
        if (_pod.IsCaptured() && Set(node.Meta, KubernetesCatalog.ExcludedPortsKey, string.Join(',', _pod.ExcludedPorts()))
            && servesUnlisted == true)
        {
            node.Meta[KubernetesCatalog.AnyPortKey] = "true";
        }

        return node;

        string? Label(string key) => _pod.GetLabel(key) ?? _inputs.Node?.GetLabel(key);
    }

    /// <returns>False if the value is empty or too long, and was left out.</returns>
    private bool Set(SortedDictionary<string, string> meta, string key, string? value)
    {
        if (value?.Length > MaxMetaLength)
            _warn(SyncWarning.On(_pod, "NotRegistered", $"{key} is ignored, because it is over {MaxMetaLength} characters long"));
        return value?.Length is > 0 and <= MaxMetaLength && meta.TryAdd(key, value);
    }

    /// <summary>Callers pick among pods without sidecars too, while their Service has no meshed pod that is ready.</summary>
    private CatalogService WithPolicy(CatalogService instance, Target target)
    {
        var meta = new SortedDictionary<string, string>();
        target.Policy.ForEach(item => Set(meta, item.Key, item.Value));
        foreach (var (key, value) in instance.Meta.Take(MaxMetaKeys - meta.Count))
            meta[key] = value;
        return instance with { Meta = meta };
    }

    private CatalogService Proxy(CatalogService instance, Target target)
    {
        var (own, protocol) = (instance.Service == _identity, target.Protocol);
        var meta = new SortedDictionary<string, string>();
        target.Policy.ForEach(item => Set(meta, item.Key, item.Value));
        foreach (var (key, value) in _pod.GuardMeta())
            meta[key] = value;
        var (isProxyless, isXdsPort) = (_pod.IsProxyless(), IsXdsPort(instance.Port));
        if (isProxyless)
            meta[Proxyless.MetaKey] = isXdsPort ? Proxyless.App : Proxyless.Agent;
        if (_pod.UsesLibrary())
            meta[InProcessProxy.MetaKey] = InProcessProxy.AspNetCore;
        if (!own)
            meta[KubernetesCatalog.IdentityKey] = QualifiedName.Of(_pod.Namespace(), _identity!);
        else if (!isProxyless && !_pod.UsesLibrary() && _annotations.MutualTlsMode(_services, _inputs.Namespace) is { } mode)
            meta[KubernetesCatalog.MutualTlsModeKey] = mode;
        foreach (var (key, value) in instance.Meta.Take(MaxMetaKeys - meta.Count))
            meta[key] = value;

        // Transparent mode subscribes the xDS agent or the library to every service that its app may dial.
        var transparent = isProxyless || _pod.UsesLibrary() || _pod.IsCaptured();
        return instance with
        {
            ID = CatalogService.ProxyName(instance.ID),
            Service = CatalogService.ProxyName(instance.Service),
            Kind = "connect-proxy",
            Port = isXdsPort ? instance.Port : SidecarDefaults.InboundPort,
            Meta = meta,
            Proxy = new(instance.Service, instance.ID)
            {
                Mode = transparent ? "transparent" : "direct",

                // With capture the app listens as it did without the mesh, and what it binds to loopback stays private.
                LocalServiceAddress = transparent ? Address : "127.0.0.1",
                LocalServicePort = IsMeshPort(instance.Port) ? instance.Port : 0,
                Config = new("0.0.0.0", protocol == ServiceProtocol.Auto ? null : protocol.ToString().ToLowerInvariant()),
                Upstreams = own && !isProxyless ? _annotations.Upstreams() : [],
            },
        };
    }

    private CatalogCheck Check(CatalogService instance, string? problem) => CatalogCheck.Readiness(NodeName, instance.Key, problem);

    /// <summary>A service that the pod provides. It is healthy if there is no problem.</summary>
    private sealed record Target(string Name, int Port, ServiceProtocol Protocol, string? Problem)
    {
        public List<(string Key, string Value)> Policy { get; init; } = [];
    }
}
