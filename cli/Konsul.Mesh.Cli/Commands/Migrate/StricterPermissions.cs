using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Intentions;
using MeshIntention = Konsul.Mesh.Model.Intentions.Intention;

namespace Konsul.Mesh.Cli.Commands.Migrate;

/// <summary>Finds the entries under which Consul's default policy allows a request that a less specific intention denies here.</summary>
internal static class StricterPermissions
{
    public static IEnumerable<string> Warnings(IReadOnlyList<ServiceIntentions> entries)
    {
        var byDestination = entries.SelectMany(IntentionsOf).ToLookup(intention => intention.DestinationName, StringComparer.Ordinal);
        foreach (var entry in entries)
        {
            var covering = MeshIntention.PatternsOf(entry.Name).SelectMany(pattern => byDestination[pattern]).ToList();
            var sources = string.Join(", ", new UnmatchedRequests(covering).AffectedSources());
            if (sources.Length > 0)
            {
                yield return $"{entry.Kind} \"{entry.Name}\": a request from {sources} that matches no permission gets Consul's default "
                    + "policy, but the target denies it where a less specific intention does; add a permission for those that must pass";
            }
        }
    }

    private static IEnumerable<MeshIntention> IntentionsOf(ServiceIntentions entry) => entry.Sources.Select(source => new MeshIntention
    {
        SourceName = source.Key(),
        DestinationName = entry.Name,
        Action = source.Action == "allow" ? IntentionAction.Allow : IntentionAction.Deny,
        Permissions = source.Permissions,
    });
}
