using System.Collections.Immutable;

namespace Konsul.Mesh.Model.Snapshots;

/// <summary>Routes for requests to a cluster. Without a table, requests go to the cluster's own instances.</summary>
/// <param name="Cluster">The <see cref="Snapshots.Cluster.Name"/> that listeners and hosts lead to.</param>
/// <param name="Rules">The first match wins; unmatched requests use the last rule.</param>
public sealed record RouteTable(string Cluster, ImmutableArray<RouteRule> Rules)
{
    /// <summary>Set for one of a gateway's routes. <see cref="Cluster"/> is then only its name, and no rule is a catch-all.</summary>
    public RouteAttachment? Attachment { get; init; }

    /// <summary>Every cluster that must be known before the table can be used, some more than once.</summary>
    public IEnumerable<string> Clusters => (Attachment is null ? [Cluster] : Enumerable.Empty<string>())
        .Concat(Rules.SelectMany(r => r.Shares.Select(s => s.Cluster).Concat(r.Mirrors.Select(mirror => mirror.Cluster))));
}
