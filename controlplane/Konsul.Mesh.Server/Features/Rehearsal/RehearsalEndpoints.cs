using System.Text.Json.Nodes;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Rehearsal;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Contracts.Traffic;
using Konsul.Mesh.Discovery;
using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Server.Authorization;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State;

namespace Konsul.Mesh.Server.Features.Rehearsal;

/// <summary><c>/v1/mesh/intentions/*</c>: rehearses and suggests intentions from observed traffic. Writes nothing.</summary>
internal sealed class RehearsalEndpoints(
    BlockingQueries queries, TrafficStore traffic, ApiSettings settings, ClusterSecurity security, DiscoveryService discovery) : IEndpoints
{
    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute(RehearsalRoutes.Rehearse.Path) { MaxBody = 16 << 20, AllNamespaces = true }.Post(RouteRule.Handler, RehearseAsync),
        new ApiRoute(RehearsalRoutes.Suggest.Path) { AllNamespaces = true }.Get(RouteRule.Handler, SuggestAsync),
    ];

    private async Task RehearseAsync(ApiContext context)
    {
        // Any intention:read satisfies this; it keeps other callers from uploading a large body.
        context.Access.Require(AclResource.Intention, AclAccess.Read, Intention.Everything);
        var asked = TrafficQuery.Window(context);
        var proposal = Proposal.Read((await context.BodyAsync()).Span, context);
        var view = await queries.ViewAsync(context);
        var notes = new List<string>();
        var before = new MeshPolicy(view, security.AllowsCallsByDefault);
        var after = new MeshPolicy(proposal.ApplyTo(view, notes), proposal.DefaultAllow ?? before.DefaultAllow);

        var (window, calls) = traffic.Calls(asked);
        var observed = new Observation(calls, view, context.Access);
        var comparison = new PolicyComparison(before, after, observed);
        var egress = new EgressComparison(before, after, observed, context.Sees.IntentionsOf);
        var changes = egress.AddTo(comparison.Changes());

        // Calls are judged by their destination's reports, so a gap in those of an unaffected service hides nothing.
        window = window.About(service => MayEnforce(view, service, comparison.Affects) || egress.Affects(service));
        var unjudged = Unjudged(proposal, comparison, egress, observed).Concat(PassthroughGaps(context, egress.Affects));
        window = WithGaps(window, context, ReachesHidden(context, proposal), unjudged);
        notes.AddRange(proposal.Delete.Where(d => view.Config.Find(ServiceIntentions.KindWord, d) is null)
            .Select(d => $"{d} has no intentions to delete."));
        notes.AddRange(
            from callers in DeclaredUpstreams.WithoutCalls(view, new UpstreamResolver(view, discovery.Options), observed, context.Sees)
            from caller in callers
            where before.MayAllow(caller, callers.Key) && !after.MayAllow(caller, callers.Key)
            select $"{caller} => {callers.Key} had no calls, but is a declared upstream, and would be denied.");
        notes.AddRange(observed.Plaintext.Where(comparison.Affects).Select(Observation.PlaintextNote));

        var total = observed.Calls.Values.Append(observed.Passthrough).Sum(d => d.Sum(c => c.Allowed + c.Denied));
        var report = new RehearsalReport
        {
            Window = window.ToObservedWindow(),
            Observed = total,
            Unchanged = total - changes.Sum(change => change.Count),
            Denied = changes.Count(change => change.MayDeny),
            Changes = [.. changes.Select(change => change.ToChangedCalls())],
            Notes = notes,
        };
        await context.JsonAsync(report, MeshJson.Default.RehearsalReport);
    }

    private async Task SuggestAsync(ApiContext context)
    {
        var only = TrafficQuery.Service(context, "destination");
        context.Access.Require(AclResource.Intention, AclAccess.Read, only ?? Intention.Everything);
        var l7 = TrafficQuery.Flag(context, "l7");

        var isEgress = TrafficQuery.Flag(context, "egress");
        if (isEgress && (l7 || only is not null)) throw ApiException.BadRequest("egress cannot be combined with destination or l7");
        var view = await queries.ViewAsync(context);
        var (window, calls) = traffic.Calls(TrafficQuery.Window(context));
        var observed = new Observation([.. calls.Select(Suggestion.AsAttempted)], view, context.Access);
        var identities = only is null ? [] : new ServiceAliases(view).Behind(only, context.Sees);
        var policy = new MeshPolicy(view, security.AllowsCallsByDefault);
        var declared = DeclaredUpstreams.WithoutCalls(view, new UpstreamResolver(view, discovery.Options), observed, context.Sees);
        var suggestion = new Suggestion(policy, observed, declared);
        var destinations = observed.Calls.Keys.Union(declared.Select(callers => callers.Key)).Order(StringComparer.Ordinal);
        foreach (var destination in destinations.Where(IsRequested))
            suggestion.Add(destination, l7);
        foreach (var (source, service) in traffic.Undelivered(window.From))
        {
            foreach (var destination in SidecarPolicy.Identities(view, service).Where(IsRequested))
                suggestion.NoteUndelivered(source, destination, l7);
        }

        suggestion.Notes.UnionWith(observed.Plaintext.Where(IsRequested).Select(Observation.PlaintextNote));
        if (isEgress)
        {
            var gateway = QualifiedName.NameOf(TrafficQuery.Service(context, "gateway") ?? EgressSuggestion.DefaultGateway);
            var passed = observed.Passthrough.Where(call => IsCaller(call.Source));
            EgressSuggestion.AddTo(suggestion, policy, passed, gateway, context.Sees.Service(gateway));
        }

        var isFiltered = only is null && !ReadsAll(context, context.Namespace);
        window = window.About(service => MayEnforce(view, service, IsRequested) || IsCaller(service));
        window = WithGaps(window, context, isFiltered, PassthroughGaps(context, IsCaller));

        var response = new IntentionSuggestions
        {
            Window = window.ToObservedWindow(),
            Egress = isEgress,
            Entries = suggestion.Entries.ConvertAll(json => JsonNode.Parse(json)!.AsObject()),
            Skipped = suggestion.Skipped.ConvertAll(
                skipped => new SkippedCaller { Source = skipped.Source, Destination = skipped.Destination, Reason = skipped.Reason }),
            Notes = [.. suggestion.Notes],
        };
        await context.JsonAsync(response, MeshJson.Default.IntentionSuggestions);

        bool IsCaller(string service) => isEgress && context.Includes(QualifiedName.NamespaceOf(service));

        bool IsRequested(string destination)
        {
            if (isEgress)
                return false;
            if (only is null)
                return context.Includes(QualifiedName.NamespaceOf(destination));
            return destination == only || identities.Contains(destination);
        }
    }

    /// <summary>Whether a service's proxies may enforce the intentions of one of some destinations.</summary>
    private static bool MayEnforce(StateView view, string service, Func<string, bool> destinations) =>
        SidecarPolicy.Identities(view, service).Append(service).Any(destinations)
        || view.Catalog.Instances(service).Any(i => i.Kind == ServiceKind.TerminatingGateway);

    private static bool ReadsAll(ApiContext context, string ns) => context.Caller.Authorizer.AllowsPrefix(
        AclResource.Intention, AclAccess.Read, ns == Intention.Wildcard ? "" : $"{(ns.Length > 0 ? ns : Names.DefaultNamespace)}/");

    /// <summary>Whether the change can affect destinations that the token may not read. The result reveals nothing about traffic.</summary>
    private static bool ReachesHidden(ApiContext context, Proposal proposal) =>
        proposal.DefaultAllow is not null || proposal.Entries.Any(e => e is ProxyDefaults or JwtProvider)
            ? !ReadsAll(context, Intention.Wildcard)
            : proposal.Destinations.Any(d => Intention.IsWildcard(d) && !ReadsAll(context, QualifiedName.NamespaceOf(d)))
                || proposal.Entries.Any(e => e is ServiceDefaults && !context.Access.Allows(AclResource.Intention, AclAccess.Read, e.Name));

    /// <summary>The callers whose passthrough traffic is missing from the result.</summary>
    private IEnumerable<Gap> PassthroughGaps(ApiContext context, Func<string, bool> isAffected) =>
        traffic.Proxies.Any(proxy => isAffected(proxy.Service) && !context.Sees.Service(proxy.Service))
            ? [new Gap(GapKind.Forbidden, "", "Passthrough traffic of services that this token may not read is left out")]
            : [];

    /// <summary>The parts of a proposal about which the observed calls say nothing.</summary>
    private static IEnumerable<Gap> Unjudged(Proposal proposal, PolicyComparison comparison, EgressComparison egress, Observation observed)
    {
        if (observed.Calls.Count + observed.Passthrough.Count == 0)
        {
            yield return new Gap(GapKind.NoCalls, "", "No calls were observed");
        }
        else
        {
            foreach (var destination in proposal.Destinations.Where(LacksCalls))
                yield return new Gap(GapKind.NoCalls, destination, $"No calls to {destination} were observed");
        }

        foreach (var entry in proposal.Entries.Where(IsUnpredicted))
        {
            var message = $"{entry.Kind} {entry.Name} is valid, but its effect on traffic is not predicted";
            yield return new Gap(GapKind.NotRehearsed, entry.Name, message);
        }

        bool LacksCalls(string destination) => Intention.IsWildcard(destination)
            ? !observed.Calls.Keys.Any(service => Intention.Covers(destination, service))
            : !observed.Calls.ContainsKey(destination) && comparison.Restricts(destination) && !egress.Reaches(destination);

        bool IsUnpredicted(ConfigEntry entry) =>
            entry is not (ServiceIntentions or ServiceDefaults or ProxyDefaults or JwtProvider)
            && comparison.Modifies(entry.Kind, entry.Name)
            && !egress.Predicts(entry);
    }

    private TrafficWindow WithGaps(TrafficWindow window, ApiContext context, bool isFiltered, IEnumerable<Gap> gaps)
    {
        if (isFiltered)
            gaps = gaps.Append(
                new Gap(GapKind.Forbidden, "", "Calls to services whose intentions this token may not read are left out"));
        var remote = (settings.Remote?.Names ?? []).Where(settings.IsRemoteDatacenter).Order(StringComparer.Ordinal).Select(dc => new Gap(
            GapKind.OtherDatacenter, dc, $"Intentions also apply in the datacenter {dc}, whose servers keep its traffic"));
        var visible = window.VisibleTo(context.Sees);
        var added = gaps.Concat(remote).Select(g => new TrafficGap(g.Kind, g.Subject, window.From, window.To, g.Message));
        return visible with { Gaps = [.. visible.Gaps, .. added] };
    }

    /// <summary>A gap that spans the window.</summary>
    private sealed record Gap(string Kind, string Subject, string Message);
}
