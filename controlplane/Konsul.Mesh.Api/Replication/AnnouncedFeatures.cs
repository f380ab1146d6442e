using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Versioning;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Cluster;

namespace Konsul.Mesh.Api.Replication;

/// <summary>
/// A server announces its features as <c>ft_NAME</c> metadata of its <c>consul</c> service. Every release replicates that record alike
/// and rewrites it at startup, so a rollback withdraws the features.
/// </summary>
public static class AnnouncedFeatures
{
    private const string Prefix = "ft_";
    private const string VersionKey = "version";

    public static IEnumerable<KeyValuePair<string, string>> ToMeta(string version) =>
        [new(VersionKey, version), .. ServerFeatures.Current.Select(feature => KeyValuePair.Create(Prefix + feature, "1"))];

    /// <summary>Stopped servers count. A member without a version was admitted but has no log yet.</summary>
    public static IEnumerable<ServerMember> Members(StateView view) => view.Cluster.Servers.Where(server => server.Version.Length > 0);

    /// <summary>Whether the catalog has this build's announcement. A snapshot restore or a client can replace it.</summary>
    public static bool IsCurrent(StateView view, ServerMember self) =>
        view.Catalog.Instance(self.Name, Names.ServerService) is { } record && ToMeta(self.Version).All(record.Meta.Contains);

    public static IReadOnlyList<string> Of(StateView view, ServerMember server)
    {
        // A restored record may come from another version.
        if (view.Catalog.Instance(server.Name, Names.ServerService)?.Meta is not { } meta
            || meta.GetValueOrDefault(VersionKey) != server.Version)
        {
            return ServerFeatures.Baseline;
        }

        // A stopped server whose record lacks a baseline feature can return only as a supported version, so it holds none of them back.
        var announced = meta.Keys.Where(k => k.StartsWith(Prefix, StringComparison.Ordinal)).Select(k => k[Prefix.Length..]);
        return [.. ServerFeatures.Baseline.Union(announced)];
    }
}
