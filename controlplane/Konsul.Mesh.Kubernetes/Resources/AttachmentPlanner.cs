using System.Globalization;
using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Kubernetes.GatewayApi;
using Konsul.Mesh.Kubernetes.Gateways;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigFiles;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Kubernetes.Resources;

/// <summary>Adds Gateways' listeners, their routes and consumer routes to a plan. Call it for the oldest route first.</summary>
internal sealed class AttachmentPlanner(ClusterCache cache, RouteResolver resolver, GatewayResolver gateways, EntryStore store)
{
    /// <summary>The servers' limit for one entry.</summary>
    private const int MaxEntryBytes = 512 * 1024;

    private readonly PassCache<(ParsedResource Route, string Inputs), (ManagedEntry Entry, Problem? Problem)> _entries = new();
    private readonly RouteFilterResolver _filters = new(cache);
    private BackendTlsPolicies _policies = gateways.TlsPolicies();

    /// <summary>So far in this pass.</summary>
    public IEnumerable<BackendTlsPolicy> UsedTlsPolicies => _policies.Used;

    public void BeginPass(EntryPlan plan)
    {
        _entries.NextPass();
        _policies = gateways.TlsPolicies();
        foreach (var gateway in gateways.Gateways())
        {
            plan.Gateways[(gateway.Namespace, gateway.Resource.Metadata.Name)] = gateway;
            var entry = ManagedEntry.Owned(gateway.ToEntry(store.Datacenter, store.Cluster), store.Owner);
            if (gateway.IsPending)
                plan.Kept.Add(entry.Key);
            else
                plan.Desired[entry.Key] = entry;
        }
    }

    /// <returns>An outcome for each parent that is one of this controller's Gateways.</returns>
    public List<Outcome> AttachToGateways(EntryPlan plan, ParsedResource route)
    {
        List<Outcome> all = [];
        foreach (var parents in route.GatewayParents.GroupBy(p => gateways.Cache.GatewayOf(p.Parent)))
        {
            if (parents.Key is not { } resource || !plan.Gateways.TryGetValue((resource.Namespace(), resource.Name()), out var gateway))
                continue;
            var (spec, invalid) = route.ForGateway();
            var outcomes = parents.Select(p => new Outcome { Parent = p.Json, Route = spec, Problem = invalid }).ToList();
            all.AddRange(outcomes);
            if (spec is null || plan.IsWithheld(route))
                continue;

            var listeners = parents.Zip(outcomes).SelectMany(p => Select(gateway, route, p.First.Parent, p.Second)).Distinct().ToList();
            var isPassthrough = listeners.Count > 0 && listeners.TrueForAll(listener => listener is { IsTls: true, TerminatesTls: false });
            var policies = isPassthrough ? null : _policies;
            var (filtered, invalidFilter, filterVersion) = _filters.Resolve(route.Id.Namespace, spec);

            // A route that no listener admits must not take room in the Gateway's Secret.
            var users = gateways.UsersOf(gateway);
            var (guarded, invalidUsers) = listeners.Count == 0 ? (filtered, null) : users.Mount(route.Id.Namespace, filtered);
            var (resolved, unresolved, isPending) = Resolve(plan, route, guarded, target => resolver.BackendOfGateway(
                route.Id.Kind.Name, route.Id.Namespace, target, spec.RoutesConnections, policies));
            outcomes.ForEach(outcome => outcome.Warning = invalidFilter ?? invalidUsers ?? unresolved);
            if (listeners.Count == 0)
                continue;

            var names = listeners.ConvertAll(l => l.EntryName);
            var rulesWithUsers = string.Concat(guarded.Rules.Select(rule => rule.Filters.Edge?.BasicAuth is null ? '0' : '1'));
            var inputs = $"{string.Join(' ', names)} {filterVersion} {rulesWithUsers}";
            var parent = new Target(gateway.Namespace, gateway.Service, inputs, isPending || users.IsPending);
            if (Add(plan, route, resolved, parent, outcomes, () => AttachedTranslator.ForGateway(resolved, names)))
                listeners.ForEach(l => l.Routes[(route.Id.Kind.Name, route.Name)] = HostsOf(spec, l));
            foreach (var backend in filtered.References.Where(target => IsGranted(route, target)))
                policies?.AddAncestor((resource.Namespace(), resource.Name()), backend);
        }

        return all;
    }

    /// <summary>For a parent Service in another namespace. Nothing is written there, so its other callers notice nothing.</summary>
    public void AttachAsConsumer(EntryPlan plan, ParsedResource route, ServicePort parent, Outcome outcome, BackendChecker checker)
    {
        // Backends in the parent's namespace need no grant, because the callers reach them under their own names.
        var producer = QualifiedName.NamespaceOf(parent.Service);
        var (resolved, unresolved, _) = Resolve(plan, route, route.Route!, backend => resolver.Backend(
            route.Id.Kind.Name, backend.Namespace == producer ? producer : route.Id.Namespace, backend));
        outcome.Warning = unresolved
            ?? resolved.Backends.Values.Prepend(parent).Select(port => checker.Check(port.Service)).FirstOrDefault(p => p is not null);
        if (store.Find(EntryKey.Defaults(parent.Service))?.Entry is ServiceDefaults { Protocol: "tcp" })
        {
            outcome.Problem ??= new("UnsupportedProtocol", $"service {parent.Service} has protocol tcp");
            return;
        }

        var target = new Target(route.Id.Namespace, parent.Service, $"{parent}");
        Add(plan, route, resolved, target, [outcome], () => AttachedTranslator.ForConsumer(resolved, parent));
    }

    /// <summary>Keeps the htpasswd files that the stored entries name. Call it after all routes are attached.</summary>
    public void KeepUserFiles(EntryPlan plan, IEnumerable<ManagedEntry> owned)
    {
        var byGateway = owned.Select(stored => stored.Entry).OfType<AttachedRoute>().ToLookup(route => route.Parent?.Service);
        foreach (var gateway in plan.Gateways.Values)
        {
            foreach (var route in byGateway[gateway.Service])
                gateways.UsersOf(gateway).MountFor(route);
        }
    }

    /// <summary>Whether an entry from an earlier generation of a route still has its listeners' consent and its grants.</summary>
    public bool IsStillPermitted(EntryPlan plan, ParsedResource route, AttachedRoute stored)
    {
        var (kind, ns, parent) = (route.Id.Kind.Name, route.Id.Namespace, stored.Parent!.Service);
        var listeners = plan.Gateways.Values.Where(g => g.Service == parent).SelectMany(g => g.Listeners);
        var producer = stored.Listeners.IsEmpty ? QualifiedName.NamespaceOf(parent) : null;

        // A backend is SERVICE or SERVICE_PORTNAME.
        return listeners.All(l => !stored.Listeners.Contains(l.EntryName) || l.Allows(kind, ns, cache.Namespaces.Get("", ns)))
            && stored.Services().Where(service => service.Length > 0).Select(QualifiedName.Split)
                .All(s => s.Namespace == producer || resolver.IsGranted(kind, ns, "Service", s.Namespace, s.Name.Split('_')[0]));
    }

    private static string[] HostsOf(RouteSpec route, ListenerState listener) =>
        [.. route.Hostnames.Select(host => HostPatterns.Intersect(host, listener.Hostname)).OfType<string>()];

    /// <summary>A refused entry would leave its previous form in force, with backends that may have lost their grant.</summary>
    private static Problem? Validate(ConfigEntry entry)
    {
        try
        {
            var json = EntryContent.Of(entry);
            ConfigEntryReader.ReadNew(json);
            return json.Length > MaxEntryBytes ? new("UnsupportedValue", "spec.rules: too large; divide them among several routes") : null;
        }
        catch (ConfigEntryException e)
        {
            return new("UnsupportedValue", $"spec.rules: {e.Message}");
        }
    }

    /// <summary>The listeners that take a route. If there is none, the outcome says why.</summary>
    private List<ListenerState> Select(GatewayState gateway, ParsedResource route, RouteSpec.Parent parent, Outcome outcome)
    {
        var (spec, kind, ns, listeners) = (outcome.Route!, route.Id.Kind.Name, route.Id.Namespace, gateway.Listeners);
        var other = (spec.IsGrpc ? ResourceKind.HttpRoute : ResourceKind.GrpcRoute).Name;
        Keep(
            l => l.BelongsTo(parent) && (parent.SectionName ?? l.Name) == l.Name && (parent.Port ?? l.Port) == l.Port,
            "NoMatchingParent", $"{parent.Field}: no listener has this sectionName and port");
        Keep(
            l => l.Allows(kind, ns, cache.Namespaces.Get("", ns)),
            "NotAllowedByListeners", $"{parent.Field}: the allowedRoutes of no listener admit {kind}s from namespace {ns}");
        Keep(
            l => spec.Hostnames.Count == 0 || HostsOf(spec, l).Length > 0,
            "NoMatchingListenerHostname", "spec.hostnames: none matches the hostname of a listener");
        Keep(
            l => !HostsOf(spec, l).Any(a => HostsOfOtherKind(l).Any(b => HostPatterns.Intersect(a, b) is not null)),
            "Conflicted", $"spec.hostnames: an older {other} has one of them on the same listener");
        return listeners;

        IEnumerable<string> HostsOfOtherKind(ListenerState l) => l.Routes.Where(r => r.Key.Kind == other).SelectMany(r => r.Value);

        void Keep(Predicate<ListenerState> condition, string reason, string message)
        {
            listeners = listeners.FindAll(condition);
            outcome.Problem ??= listeners.Count == 0 ? new(reason, message) : null;
        }
    }

    private bool IsGranted(ParsedResource route, RouteSpec.Reference target) =>
        target.IsService && resolver.IsGranted(route.Id.Kind.Name, route.Id.Namespace, "Service", target.Namespace, target.Name);

    /// <param name="find">Gives neither a port nor a problem for a backend that is pending.</param>
    private static (ResolvedRoute Route, Problem? Unresolved, bool IsPending) Resolve(
        EntryPlan plan, ParsedResource route, RouteSpec spec, Func<RouteSpec.Reference, (ServicePort? Port, Problem? Problem)> find)
    {
        var backends = new Dictionary<RouteSpec.Reference, ServicePort>(ReferenceEqualityComparer.Instance);
        Problem? unresolved = null;
        var isPending = false;
        foreach (var target in spec.References)
        {
            plan.Services.Add((target.Namespace, target.Name));
            var (port, problem) = find(target);
            if (port is not null)
                backends[target] = port;
            unresolved ??= problem;
            isPending |= port is null && problem is null;
        }

        return (new ResolvedRoute(route.Name, spec, backends) { Namespace = route.Id.Namespace }, unresolved, isPending);
    }

    /// <returns>Whether the route is accepted.</returns>
    private bool Add(
        EntryPlan plan, ParsedResource route, ResolvedRoute resolved, Target target, List<Outcome> outcomes, Func<AttachedRoute> translate)
    {
        if (resolved.Spec.Rules.Count == 0)
            return true;

        var (ns, parent, inputs, isPending) = target;
        var backends = string.Join(',', resolved.Spec.References.Select(resolved.Backends.GetValueOrDefault));
        var (entry, problem) = _entries.Get((route, $"{parent} {inputs} {backends}"), () =>
        {
            var (name, digest) = (QualifiedName.NameOf(parent), GatewayCache.Digest($"{store.Owner} {parent} {route.Name}"));
            var translated = translate() with
            {
                Name = QualifiedName.Of(ns, $"{name[..Math.Min(name.Length, 100)]}.route-{digest}"),
                Parent = new() { Service = parent, Datacenter = store.Datacenter, Cluster = store.Cluster },
                Order = $"{route.Created.ToString("s", CultureInfo.InvariantCulture)} {route.Id.Namespace}/{route.Id.Name}",
            };
            var owned = ManagedEntry.Owned(translated, store.Owner, route);
            return (owned, Validate(owned.Entry));
        });

        problem ??= store.Conflict(entry.Key, "Conflicted");
        foreach (var outcome in outcomes)
        {
            outcome.Problem ??= problem;
            outcome.Entries.Add(entry.Key);
        }

        if (isPending)
            plan.Kept.Add(entry.Key);
        else if (problem is null)
            plan.Desired[entry.Key] = entry;
        return problem is null;
    }

    /// <param name="Namespace">The entry's.</param>
    /// <param name="Inputs">What the translation depends on besides the route and its backends.</param>
    /// <param name="IsPending">A backend's policy or a Secret has not been read yet, so the stored entry must stay as it is.</param>
    private sealed record Target(string Namespace, string Parent, string Inputs, bool IsPending = false);
}
