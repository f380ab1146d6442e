using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Warnings;
using Konsul.Mesh.Server.Features.Diagnostics.Findings;
using Konsul.Mesh.State.Queries;

namespace Konsul.Mesh.Server.Features.Diagnostics;

/// <summary>The checks of intentions and config entries: dangling names, and rules that cannot apply.</summary>
/// <param name="includes">Selects the services whose entries to check.</param>
internal sealed class ConfigChecks(MeshFacts facts, Func<string, bool> includes)
{
    private static readonly string[] Kinds =
    [
        ServiceDefaults.KindWord, ServiceRouter.KindWord, ServiceSplitter.KindWord, ServiceResolver.KindWord, RateLimit.KindWord,
        IngressGateway.KindWord, TerminatingGateway.KindWord, ExportedServices.KindWord,
    ];

    public IEnumerable<Finding> Intentions() =>
        from intention in facts.View.Intentions.All
        where (includes(intention.DestinationName) || Intention.IsWildcard(intention.DestinationName)) && facts.Sees.Intention(intention)
        let pair = $"{Quoted(intention.SourceName)} {Quoted(intention.DestinationName)}"
        from name in new[] { intention.SourceName, intention.DestinationName }.Distinct()
        let finding = !IsDangling(name) ? NotAnIdentity(name) : Finding.Warning(
            facts.NotRegistered(name), $"Correct the name, or run `konsulctl intention delete {pair}` if the service is gone.")
        where finding is not null
        select finding.About($"{intention.SourceName} => {intention.DestinationName}");

    /// <summary>A request that matches no permission gets the default policy, unless a less specific intention denies it.</summary>
    public IEnumerable<Finding> OpenAllowLists() =>
        from intention in facts.View.Intentions.All
        where !intention.Permissions.IsEmpty && includes(intention.DestinationName) && facts.Sees.Intention(intention)
        let decision = facts.Resolver.PolicyOf(intention.DestinationName).Decide(intention.SourceName)
        where decision.IntentionId == intention.Id && decision.Permissions is { } permissions && AccessFindings.IsOpenAllowList(permissions)
        select Finding.Warning(
            "Its permissions only allow, and the default policy allows all other requests too.", AccessFindings.OpenAllowListFix)
            .About($"{intention.SourceName} => {intention.DestinationName}");

    public IEnumerable<Finding> Entries(Func<ConfigEntry, bool> isReadable) =>
        from entry in ConfigEntryReader.Kinds.SelectMany(facts.View.Config.OfKind)
        where (!ConfigEntryReader.IsNamespaced(entry.Kind) || includes(entry.Name)) && isReadable(entry)
        from finding in (Kinds.Contains(entry.Kind) ? Dangling(entry) : [])
            .Concat(OpenSettings.Of(entry).Select(open => Finding.Error($"{open.Problem}.", $"Write the entry again: {open.Advice}.")))
            .Concat(SettingWarnings.Of(entry, facts.View.Config).Select(warning => ToFinding(entry, warning)))
            .Concat(entry is ServiceDefaults ? new EgressFindings(facts).Entry(entry.Name) : [])
            .Concat(new ExternalCheckFindings(facts).Of(entry))
            .Concat(new ExternalCheckFindings(facts).OfRoutes(entry.Name, (entry as IngressGateway)?.Authorizers() ?? []))
            .Append(Failing(entry))
            .Append(entry is RateLimit ? NotAnIdentity(entry.Name) : null)
        where finding is not null
        select finding.About($"{entry.Kind}/{entry.Name}");

    public IEnumerable<Finding> Gateways() =>
        Gateways(IngressGateway.KindWord, ServiceKind.IngressGateway, "ingress")
            .Concat(Gateways(TerminatingGateway.KindWord, ServiceKind.TerminatingGateway, "terminating"))
            .Concat(
                from instance in facts.View.Catalog.AllInstances
                where instance.Kind == ServiceKind.MeshGateway && includes(instance.QualifiedName)
                group instance by instance.QualifiedName into gateway
                where !gateway.Any(IsHealthy)
                select Finding.Error("No instance of this mesh gateway is healthy.", "Start `konsul-proxy gateway --kind mesh`.")
                    .About(gateway.Key));

    /// <summary>The controller makes a rule fail if it or its backend is invalid.</summary>
    private Finding? Failing(ConfigEntry entry) =>
        entry is AttachedRoute route && route.Rules.Any(r => r.Route is { Response.StatusCode: >= 500 } or { Fault.AbortPercent: > 0 })
            ? Finding.Warning($"{facts.ResourceOf(entry.Name)} fails some requests.", "Read the conditions in the route's status.")
            : null;

    /// <summary>The controller writes an attached route, so its users know only the resource.</summary>
    private Finding ToFinding(ConfigEntry entry, SettingWarning warning) => Finding.Warning(
        $"{warning}.", entry is AttachedRoute ? $"Change the rules of {facts.ResourceOf(entry.Name)}." : "Correct or remove the setting.");

    private static IEnumerable<string?> NamesIn(ConfigEntry entry) => entry switch
    {
        ExportedServices exports => exports.Grants().Select(grant => grant.Pattern),
        IngressGateway or TerminatingGateway => EntryNamespaces.LocalReferences(entry),
        ServiceDefaults defaults =>
        [
            .. EntryNamespaces.LocalReferences(entry),
            .. ConcurrencyRules.CallersOf(defaults).Where(caller => !PeeredName.IsPeered(caller)),
            entry.Name,
        ],
        _ => EntryNamespaces.LocalReferences(entry).Append(entry.Name),
    };

    private static string Quoted(string name) => Intention.IsWildcard(name) ? $"'{name}'" : name;

    private IEnumerable<Finding> Gateways(string entryKind, ServiceKind kind, string word)
    {
        var (catalog, config) = (facts.View.Catalog, facts.View.Config);
        var running = catalog.AllInstances.Where(i => i.Kind == kind).ToLookup(i => i.QualifiedName);
        foreach (var name in running.Select(g => g.Key).Union(config.OfKind(entryKind).Select(e => e.Name)).Where(includes))
        {
            if (config.Find(entryKind, name) is null && !facts.HasAttachedListeners(name))
            {
                yield return Finding.Warning(
                    $"The gateway has no {entryKind} entry, so it serves nothing.",
                    $"Write an entry of kind {entryKind} named {name} with `konsulctl config write`.").About(name);
            }
            else if (!running[name].Any(IsHealthy) && (running.Contains(name) || facts.Remote.Datacenters.IsEmpty))
            {
                yield return Finding.Error(
                    running.Contains(name) ? "No instance of this gateway is healthy." : $"The gateway {facts.NotRegistered(name)}",
                    $"Start `konsul-proxy gateway --kind {word} --service {name}`, or delete its {entryKind} entry.").About(name);
            }
        }
    }

    private bool IsHealthy(ServiceInstance instance) => facts.View.Catalog.StatusOf(instance.Node, instance.Id) != CheckStatus.Critical;

    /// <summary>Entries are replicated to all datacenters, so with several only a likely misspelling is worth a warning.</summary>
    private bool IsDangling(string name) =>
        name.Length > 0 && !Intention.IsWildcard(name) && !PeeredName.IsPeered(name) && facts.Sees.Service(name)
            && !KnownServices.Contains(facts.View, name) && !facts.Refusals.OfService(name).Any()
        && (facts.Remote.Datacenters.IsEmpty || facts.Suggest(name) is not null);

    private Finding? NotAnIdentity(string name) => facts.Aliases.Behind(name, facts.Sees) is [_, ..] identities
        ? Finding.Warning(
            $"{name} is a Kubernetes Service whose pods have another identity, so this does not apply to them.",
            $"Name their identity: {Finding.List(identities)}.")
        : null;

    private IEnumerable<Finding> Dangling(ConfigEntry entry) =>
        from name in NamesIn(entry).OfType<string>().Distinct()
        where IsDangling(name)
        select Finding.Warning(facts.NotRegistered(name), "Correct the name in the entry, or remove it if the service is gone.");
}
