using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Kubernetes.GatewayApi;
using Konsul.Mesh.Kubernetes.Gateways;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Kubernetes.Resources;

/// <summary>Computes the desired entries from all resources. Parsing and translation are repeated only for what changed.</summary>
internal sealed class EntryPlanner(
    ClusterCache cache, EntryStore store, ServiceIdentities identities, ServiceSidecars sidecars, GatewayResolver gateways,
    string releaseNamespace)
{
    private readonly PassCache<(ResourceId, string?, long?), Parsed> _parsed = new();
    private readonly AttachmentPlanner _attachments = new(cache, new RouteResolver(cache), gateways, store);
    private readonly GuardPlanner _guards = new();
    private long _sequence;

    private RoutePlanner Routes => field ??= new(new RouteResolver(cache), store, _attachments);

    public EntryPlan Plan()
    {
        _parsed.NextPass();
        _guards.NextPass();
        var plan = new EntryPlan { Classes = gateways.Classes() };
        _attachments.BeginPass(plan);
        var checker = new BackendChecker(cache, sidecars, store, plan);
        var invalid = new Dictionary<string, Report>();
        foreach (var (resource, entry) in ResourceKind.Entries.SelectMany(kind => Parse(plan, kind)))
        {
            var warning = entry?.Entry is ServiceIntentions intentions ? identities.Mismatch(intentions.Name) : checker.Check(entry?.Entry);
            var report = new Report(resource, [new Outcome { Problem = resource.Problem, Warning = warning }]);
            plan.Reports.Add(report);
            if (entry is null || plan.IsWithheld(resource))
                invalid[resource.Name] = report;
            else
                Claim(plan, report, entry);
        }

        // An invalid or withheld resource stands for the entry that it last wrote.
        var owned = store.Owned.ToList();
        foreach (var entry in owned)
        {
            if (entry.Resource is { } name && invalid.TryGetValue(name, out var report))
                Claim(plan, report, entry);
        }

        Routes.Plan(plan, ResourceKind.Routes.SelectMany(kind => Parse(plan, kind)).Select(route => route.Resource), owned, checker);
        _attachments.KeepUserFiles(plan, owned);
        plan.TlsPolicies.AddRange(_attachments.UsedTlsPolicies);

        // A resource that now names another service keeps its old entry until the new one is written.
        var unsettled = plan.Reports
            .Where(r => r.Resource.Entry is not null)
            .Where(r => r.Outcomes[0].Problem is not null || r.Outcomes[0].Entries.Exists(key => !store.Holds(plan.Desired[key])))
            .Select(r => r.Resource.Name)
            .ToHashSet();
        plan.Kept.UnionWith(owned.Where(e => e.Resource is { } name && unsettled.Contains(name)).Select(e => e.Key));
        GuardPlanner.Hold(plan, owned, _attachments);
        return plan;
    }

    private void Claim(EntryPlan plan, Report report, ManagedEntry entry)
    {
        var (key, outcome) = (entry.Key, report.Outcomes[0]);
        if (store.Conflict(key, "Conflict") is { } foreign)
        {
            plan.Awaited.Add(key);
            if (!store.IsOfSibling(key) || !store.HoldsEquivalent(entry))
                outcome.Problem ??= foreign;
            return;
        }

        outcome.Entries.Add(key);
        if (plan.Claims.TryGetValue(key, out var rival))
        {
            var wins = ParsedResource.ByAge.Compare(report.Resource, rival.Resource) < 0;
            (wins ? rival : report).Outcomes[0].Problem ??= new("Conflict", $"{key} is configured by an older resource");
            if (!wins)
                return;
        }

        (plan.Claims[key], plan.Desired[key]) = (report, entry);
    }

    private IEnumerable<Parsed> Parse(EntryPlan plan, ResourceKind kind) => cache.Watch(kind.Type).All.Select(item =>
    {
        var id = new ResourceId(kind, item.Namespace(), item.Name());
        var parsed = _parsed.Get((id, item.Uid(), item.Generation()), () =>
        {
            var resource = new ParsedResource(id, item.Spec, releaseNamespace)
            {
                Uid = item.Uid(),
                Generation = item.Generation(),
                Sequence = ++_sequence,
                Created = item.CreationTimestamp() ?? default,
            };
            return new Parsed(resource, resource.Entry is { } entry ? ManagedEntry.Owned(entry, store.Owner, resource) : null);
        });
        if (_guards.Observe(item) is { } guard)
            plan.Guards[parsed.Resource] = guard;
        return parsed;
    });

    private sealed record Parsed(ParsedResource Resource, ManagedEntry? Entry);
}
