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
            draft.Topics.UnionWith(
                Intention.IsWildcard(name) ? draft.Catalog.ServiceIndexes.Select(s => Topic.Connect(s.Key)) : [Topic.Connect(name)]);
        }
    }
}
