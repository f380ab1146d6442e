using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Cli.Commands.Migrate;

/// <summary>Reads Consul's intentions as <c>service-intentions</c> entries, which exist only since Consul 1.9.</summary>
internal static class SourceIntentions
{
    private const string Kind = ServiceIntentions.KindWord;

    public static async Task<(List<JsonObject> Entries, bool Complete)> ListAsync(Migration migration)
    {
        var (entries, complete) = await migration.ListSourceAsync(Kind, migration.EntriesPath(Kind));
        if (entries.Count == 0 && complete)
        {
            (var legacy, complete) = await migration.ListSourceAsync(
                Kind, migration.HasNamespaces ? "/v1/connect/intentions?ns=*" : "/v1/connect/intentions");
            entries = [.. legacy.GroupBy(i => (i.Text("DestinationNS"), i.Text("DestinationName"))).Select(ToEntry)];
        }

        // No peer can connect here, so the entry means the same without them. The same does not hold for a sameness group, which
        // can include the local partition.
        foreach (var entry in entries.ToList())
        {
            foreach (var peer in entry.Items("Sources").Where(s => s.Text("Peer").Length > 0).ToList())
            {
                var name = $"{peer.Text("Peer")}/{peer.Text("Name")} => {entry.Text("Name")}";
                migration.Report.Skip("intention", name, "cluster peering is not supported");
                peer.Parent!.AsArray().Remove(peer);
            }

            if (!entry.Items("Sources").Any())
            {
                entries.Remove(entry);
            }
        }

        return (entries, complete);
    }

    private static JsonObject ToEntry(IGrouping<(string Namespace, string Name), JsonObject> destination) => new()
    {
        ["Kind"] = Kind,
        ["Namespace"] = destination.Key.Namespace,
        ["Name"] = destination.Key.Name,
        ["Sources"] = new JsonArray([.. destination.Select(intention => new JsonObject
        {
            ["Namespace"] = intention.Text("SourceNS"),
            ["Name"] = intention.Text("SourceName"),
            ["Peer"] = intention.Text("SourcePeer"),
            ["Action"] = intention.Text("Action"),
            ["Permissions"] = intention.Member("Permissions")?.DeepClone(),
            ["Description"] = intention.Text("Description"),
            ["LegacyMeta"] = intention.Member("Meta")?.DeepClone(),
        })]),
    };
}
