using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Tables;

namespace Konsul.Mesh.State.ConfigEntries;

/// <summary>Notifies the watchers of an external service's Connect endpoints when its terminating gateways change.</summary>
internal static class TerminatingGatewayTopics
{
    /// <param name="gateway">A terminating gateway's entry as it was or will be; anything else touches nothing.</param>
    public static void Touch(StateDraft draft, ConfigEntry? gateway)
    {
        foreach (var name in (gateway as TerminatingGateway)?.Services.Select(s => s.Name) ?? [])
        {
            draft.Topics.UnionWith(Intention.IsWildcard(name) ? Linkable(draft).Select(Topic.Connect) : [Topic.Connect(name)]);
        }
    }

    private static IEnumerable<string> Linkable(StateDraft draft) => draft.Catalog.ServiceIndexes.Select(s => s.Key).Concat(
        draft.Config.Entries.From(new(ServiceDefaults.KindWord, "")).Select(e => e.Value).TakeWhile(e => e is ServiceDefaults)
            .Where(e => e is ServiceDefaults { Destination: not null }).Select(e => e.Name));
}
