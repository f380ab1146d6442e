using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Kubernetes.Resources;

/// <summary>Finds the backends that no proxy serves, for one pass. It adds the Services that it reads to the plan.</summary>
internal sealed class BackendChecker(ClusterCache cache, ServiceSidecars sidecars, EntryStore store, EntryPlan plan)
{
    private HashSet<string> BehindGateways => field ??=
        [.. store.All.Select(e => e.Entry).OfType<TerminatingGateway>().SelectMany(g => g.Services).Select(s => s.Name)];

    /// <summary>The first such backend of an entry.</summary>
    public Problem? Check(ConfigEntry? entry) => BackendsOf(entry)
        .Select(name => name.Length > 0 ? name : entry!.Name).Distinct()
        .Select(name => entry is ServiceResolver || (entry is ServiceSplitter && name == entry.Name) ? CheckResolved(name) : Check(name))
        .FirstOrDefault(problem => problem is not null);

    /// <summary>A backend that is split or redirected is reported on the resource that does so.</summary>
    public Problem? Check(string backend) => store.Find(EntryKey.Splitter(backend)) is null ? CheckResolved(backend) : null;

    private static bool MatchesAll(ServiceRoute route) => route.Match?.Http
        is null or { PathExact: "", PathRegex: "", PathPrefix: "" or "/", Header: [], QueryParam: [], Methods: [] };

    private Problem? CheckResolved(string backend)
    {
        var (ns, name) = (QualifiedName.NamespaceOf(backend), ServiceFacts.ServiceOf(QualifiedName.NameOf(backend)));
        plan.Services.Add((ns, name));
        if (cache.Services.Get(ns, name) is not { } service
            || service.CatalogPorts().FirstOrDefault(p => p.Name == backend).Port is not { } port)
            return null;
        return !sidecars.IsUnmeshed(service, port) || IsServedElsewhere(backend) ? null : new(
            "BackendNotMeshed",
            $"Service {ns}/{name} has no ready pod with a sidecar on port {port.Port}; "
            + $"label its namespace or its pods {Annotations.Inject}=enabled, and restart the pods");
    }

    private bool IsServedElsewhere(string backend) =>
        BehindGateways.Contains(backend) || BehindGateways.Contains(QualifiedName.Of(QualifiedName.NamespaceOf(backend), "*"))
        || (store.Find(new(ServiceResolver.KindWord, backend))?.Entry is ServiceResolver { Redirect: { } to }
            && (!IsLocal(to.Datacenter, to.Peer) || (to.Service.Length > 0 && to.Service != backend)));

    /// <summary>The services of this datacenter that an entry sends requests to; "" for its own.</summary>
    private IEnumerable<string> BackendsOf(ConfigEntry? entry) => entry switch
    {
        ServiceRouter router => router.Routes.Where(r => r is { Redirect: null, Response: null })
            .SelectMany(r => r.AllMirrors().Select(m => m.Service).Prepend(r.Destination?.Service ?? ""))
            .Append(router.Routes.Any(MatchesAll) ? null : "").OfType<string>(),
        ServiceSplitter splitter => splitter.Splits.Select(s => s.Service),
        ServiceResolver { Redirect: { } to } => IsLocal(to.Datacenter, to.Peer) ? [to.Service] : [],
        ServiceResolver resolver => resolver.Failover.Values.SelectMany(f => f.Targets.Where(t => IsLocal(t.Datacenter, t.Peer))
            .Select(t => t.Service).Append(f.Datacenters.IsEmpty || f.Datacenters.Contains(store.Datacenter) ? f.Service : "")).Prepend(""),
        IngressGateway gateway =>
            gateway.Listeners.SelectMany(l => l.Services).Select(s => s.Name).Where(s => store.Find(EntryKey.Router(s)) is null),
        _ => [],
    };

    private bool IsLocal(string datacenter, string peer) => peer.Length == 0 && (datacenter.Length == 0 || datacenter == store.Datacenter);
}
