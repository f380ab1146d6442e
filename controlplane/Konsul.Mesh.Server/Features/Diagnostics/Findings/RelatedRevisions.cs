using System.Runtime.CompilerServices;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Server.Features.History;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State;
using Konsul.Mesh.State.History;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>
/// Finds, by names alone, the revisions that may affect a source's calls to some services. They include all that do according to
/// <see cref="AffectedCalls"/>, which is too slow to ask about every revision of a large mesh.
/// </summary>
internal static class RelatedRevisions
{
    /// <summary>Each version of the history is indexed at the first question about it.</summary>
    private static readonly ConditionalWeakTable<ConfigHistory, ILookup<string, (int Position, Revision Revision)>> Indexes = [];

    /// <returns>In the order of the history.</returns>
    public static IEnumerable<Revision> Of(StateView view, ServiceAliases aliases, string source, IReadOnlyList<string> services)
    {
        // The state's index of routes does not say which of them lead to a peer.
        if (services.Any(PeeredName.IsPeered))
            return view.History.All;

        var names = aliases.AllNamesOf(services);
        AddServicesThatRouteTo(view, names);
        names.UnionWith(aliases.AllNamesOf([source]));
        names.Add(Intention.Everything);

        var byName = Indexes.GetValue(view.History, IndexByName);
        return names.SelectMany(name => byName[name])
            .DistinctBy(found => found.Position)
            .OrderBy(found => found.Position)
            .Select(found => found.Revision);
    }

    private static void AddServicesThatRouteTo(StateView view, HashSet<string> services)
    {
        var unvisited = new Stack<string>(services);
        while (unvisited.TryPop(out var service))
        {
            foreach (var caller in view.Config.LinkedFrom(service).Where(services.Add))
                unvisited.Push(caller);
        }
    }

    private static ILookup<string, (int Position, Revision Revision)> IndexByName(ConfigHistory history) => history.All.Index()
        .SelectMany(row => NamesIn(history, row.Item), (row, name) => (Name: name, Row: row))
        .ToLookup(mention => mention.Name, mention => mention.Row);

    /// <summary>The entry's service and where it led before and after. Any wider change counts as one for everything.</summary>
    private static IEnumerable<string> NamesIn(ConfigHistory history, Revision revision) => revision.Kind switch
    {
        _ when Intention.IsWildcard(revision.Name) => [Intention.Everything],
        ServiceDefaults.KindWord or ServiceIntentions.KindWord or RateLimit.KindWord => [revision.Name],
        ServiceRouter.KindWord or ServiceSplitter.KindWord or ServiceResolver.KindWord =>
            [revision.Name, .. AffectedCalls.Links(revision.Entry), .. AffectedCalls.Links(history.Beside(revision, -1)?.Entry)],
        _ => [Intention.Everything],
    };
}
