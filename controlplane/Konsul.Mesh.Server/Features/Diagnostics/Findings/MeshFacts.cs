using Konsul.Mesh.Contracts.Rollouts;
using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Queries;
using Konsul.Mesh.State.Rollouts;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>One request's view of the mesh, with its ACL filter. Not thread-safe.</summary>
internal sealed class MeshFacts(
    StateView view, UpstreamResolver resolver, IReadOnlyList<ServerReport> servers, IProxyReports reports, AclFilter sees)
{
    /// <summary>Each suggestion scans the catalog.</summary>
    private const int MaxSuggestions = 200;

    private static readonly TimeSpan StartupTime = TimeSpan.FromSeconds(10);

    private static readonly string[] DescribingKinds =
    [
        ServiceDefaults.KindWord, ServiceRouter.KindWord, ServiceSplitter.KindWord, ServiceResolver.KindWord, RateLimit.KindWord,
        IngressGateway.KindWord,
    ];

    private readonly Dictionary<string, string?> _suggestions = [];
    private readonly ILookup<(string, string), StreamStatus> _streams =
        servers.SelectMany(s => s.Status?.Streams ?? []).ToLookup(s => KeyOf(view, s.Node, s.ProxyId));

    private readonly Dictionary<string, ILookup<(string, string), ReportingProxy>> _reportsByNode = [];

    public StateView View => view;

    public UpstreamResolver Resolver => resolver;

    public IReadOnlyList<ServerReport> Servers => servers;

    public AclFilter Sees => sees;

    public ServiceAliases Aliases { get; } = new(view);

    public RefusalFindings Refusals => field ??= new(this);

    public AvoidanceFindings Avoidance => field ??= new(this, reports.ProxiesThatAvoid());

    public DeploymentFindings Deployments => field ??= new(this, ReportOfRollout);

    /// <summary>Gives a rollout without the evidence that the token may not read.</summary>
    public required Func<Rollout, RolloutReport> ReportOfRollout { get; init; }

    public required string Datacenter { get; init; }

    public required DateTimeOffset Now { get; init; }

    /// <summary>The calls of the last few report intervals; read only when needed.</summary>
    public Lazy<TrafficSnapshot>? RecentTraffic { get; init; }

    public RemoteView Remote { get; set; } = RemoteView.Empty;

    /// <summary>The service that a sidecar stands for, or a gateway's own.</summary>
    public static string ServiceOf(ServiceInstance proxy) =>
        proxy is { Kind: ServiceKind.ConnectProxy, Proxy: { } sidecar } ? sidecar.DestinationServiceName : proxy.QualifiedName;

    /// <summary>Whether it is a process of its own, unlike the other records of a pod's sidecar.</summary>
    public bool IsProxy(ServiceInstance instance) =>
        instance.Kind != ServiceKind.Typical && !ServiceAliases.IsAliasRecord(view.Catalog, instance);

    /// <summary>The sidecars of a service, or the instances of a gateway.</summary>
    public List<ServiceInstance> ProxiesOf(string service) =>
    [
        .. view.Catalog.ConnectInstances(service).Where(i => i.Kind == ServiceKind.ConnectProxy),
        .. view.Catalog.Instances(service).Where(i => i.Kind is not (ServiceKind.Typical or ServiceKind.ConnectProxy)),
    ];

    /// <summary>The proxies that receive a service's calls, including terminating gateways, which the token may not see.</summary>
    public List<ServiceInstance> ReceiversOf(string service) =>
        [.. ProxiesOf(service), .. GatewayLink.TerminatingInstances(view, service)];

    /// <summary>Whether the gateway belongs to a Gateway resource.</summary>
    public bool HasAttachedListeners(string gateway) => view.Config.OfKind(AttachedListeners.KindWord).Cast<AttachedListeners>()
        .Any(entry => entry.Parent?.Service == gateway && entry.Parent.Datacenter == Datacenter);

    /// <summary>The Kubernetes resource behind an attached route, if the token may read that entry.</summary>
    public string ResourceOf(string route) => sees.Service(route)
        ? view.Config.Find(AttachedRoute.KindWord, route)!.Meta.GetValueOrDefault(KubernetesCatalog.ResourceKey, route)
        : "The route";

    /// <summary>Without a full stop. The controller would revert a command's change to an entry that it manages.</summary>
    public string HowToAllow(string source, string destination) => sees.IntentionsOf(destination)
        && view.Config.Find(ServiceIntentions.KindWord, destination)?.Meta.GetValueOrDefault(KubernetesCatalog.ResourceKey) is { } resource
        ? $"In {resource}, allow the source {{name: {QualifiedName.NameOf(source).Replace("@", ", peer: ", StringComparison.Ordinal)}, "
                + $"namespace: {QualifiedName.NamespaceOf(source)}}}"
        : $"Run `konsulctl intention create --allow {ReplaceFlag(source, destination)}{source} {destination}`";

    private string ReplaceFlag(string source, string destination) =>
        sees.IntentionsOf(destination) && view.Intentions.Get(source, destination) is not null ? "--replace " : "";

    public StreamStatus? StreamOf(ServiceInstance proxy) => _streams[KeyOf(view, proxy.Node, proxy.Id)].LastOrDefault();

    /// <summary>Null unless it reports traffic.</summary>
    public ReportingProxy? ReportOf(ServiceInstance proxy)
    {
        if (!_reportsByNode.TryGetValue(proxy.Node, out var onNode))
        {
            onNode = reports.ProxiesOn(proxy.Node).Where(r => r.IsReporting).ToLookup(r => KeyOf(view, r.Node, r.Id));
            _reportsByNode[proxy.Node] = onNode;
        }

        return onNode[KeyOf(view, proxy.Node, proxy.Id)].FirstOrDefault();
    }

    /// <summary>When any proxy of the service last reported; null if the servers remember none.</summary>
    public DateTimeOffset? LastReportOf(string service) => reports.ProxiesOf(service).Max(proxy => (DateTimeOffset?)proxy.LastReport);

    /// <summary>Whether it has only just registered itself, which a sidecar does before it connects.</summary>
    public bool IsStarting(ServiceInstance proxy) =>
        proxy.Proxy is { } sidecar
        && view.Catalog.Check(proxy.Node, CatalogName.CheckId(proxy.Namespace, LivenessChecks.AppCheckPrefix, sidecar.DestinationServiceId))
            is { } heartbeats
        && heartbeats.Cause() != CheckCause.NoHeartbeat
        && reports.TimeWithoutFirstReport(proxy.Node, proxy.Id) < StartupTime;

    public string Name(ServiceInstance instance) => sees.Instance(instance) ? $"{instance.Id} on {instance.Node}" : "an instance";

    public string Names(IEnumerable<ServiceInstance> instances) => Finding.List(instances.Select(Name));

    /// <summary>A registered service that an unknown name may have been meant to be: a near spelling, or another namespace's.</summary>
    public string? Suggest(string name)
    {
        if (_suggestions.TryGetValue(name, out var known) || _suggestions.Count >= MaxSuggestions)
            return known;
        return _suggestions[name] = KnownServices.Nearest(view, name, sees.Service)
            ?? (name + KubernetesCatalog.GatewaySuffix is var gateway && HasAttachedListeners(gateway) && sees.Service(gateway)
                ? gateway
                : null)
            ?? view.Catalog.ServiceNames.Where(s => s != name && QualifiedName.NameOf(s) == QualifiedName.NameOf(name))
                .FirstOrDefault(sees.Service);
    }

    /// <summary>A sentence about a name that is not in the catalog.</summary>
    public string NotRegistered(string name) => WithSuggestion($"{name} is not registered in {Datacenter}", name);

    /// <summary>About a service without instances that a config entry or a recent proxy names; null for an unknown name.</summary>
    /// <remarks>A config entry may repeat a typo, so only a proxy rules one out.</remarks>
    public string? NoInstances(string name)
    {
        var sentence = $"{name} has no instances in {Datacenter}";
        if (reports.ProxiesOf(name).Count > 0)
            return $"{sentence}.";

        var isConfigured = DescribingKinds.Any(kind => view.Config.Find(kind, name) is not null)
            || (view.Config.Find(ServiceIntentions.KindWord, name) is not null && sees.IntentionsOf(name) && Suggest(name) is null);
        return isConfigured ? WithSuggestion(sentence, name) : null;
    }

    private string WithSuggestion(string sentence, string name) =>
        Suggest(name) is { } meant ? $"{sentence}; did you mean {meant}?" : $"{sentence}.";

    /// <summary>All records of a pod belong to its one sidecar.</summary>
    private static (string, string) KeyOf(StateView view, string node, string id) =>
        (node.ToLowerInvariant(), KubernetesCatalog.IsPod(view.Catalog.Node(node)) ? "" : id.ToLowerInvariant());
}
