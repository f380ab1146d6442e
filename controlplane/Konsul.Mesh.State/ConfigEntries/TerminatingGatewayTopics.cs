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
        draft.Topics.UnionWith(OfNamedLinks(gateway));
        if (Links(gateway).Any(Intention.IsWildcard))
        {
            draft.Topics.UnionWith(Linkable(draft).Select(Topic.Connect));
        }
    }

    public static IEnumerable<Topic> OfNamedLinks(ConfigEntry? gateway) =>
        Links(gateway).Where(name => !Intention.IsWildcard(name)).Select(Topic.Connect);

    private static IEnumerable<string> Links(ConfigEntry? gateway) => (gateway as TerminatingGateway)?.Services.Select(s => s.Name) ?? [];

    private static IEnumerable<string> Linkable(StateDraft draft) => draft.Catalog.ServiceIndexes.Select(s => s.Key).Concat(
        draft.Config.Entries.From(new(ServiceDefaults.KindWord, "")).Select(e => e.Value).TakeWhile(e => e is ServiceDefaults)
            .Where(e => e is ServiceDefaults { Destination: not null }).Select(e => e.Name));
}
