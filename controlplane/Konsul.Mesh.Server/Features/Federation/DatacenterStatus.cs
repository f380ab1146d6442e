using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Model.Versioning;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>The status that a server reports to other datacenters. It contains no secrets.</summary>
/// <param name="ClusterId">Names its trust domain.</param>
/// <param name="Primary">The latest claim that it knows.</param>
/// <param name="Reaches">The datacenters that respond to it.</param>
/// <param name="Members">Its datacenter's servers.</param>
/// <param name="TrustsRoot">Whether all of its servers and proxies have the CA root that the request named.</param>
/// <param name="Progress">Null in the primary.</param>
/// <param name="Lag">Null in the primary.</param>
/// <param name="Config">Its replication settings.</param>
internal sealed record DatacenterStatus(
    string Datacenter, Guid ClusterId, PrimaryClaim Primary, string[] Reaches, WanMember[] Members, bool TrustsRoot,
    ReplicationProgress? Progress, TimeSpan? Lag, ReplicationConfig Config)
{
    /// <summary>The features that all of its servers support.</summary>
    public string[]? Features { get; init; }

    /// <summary>The version of a running server that is too old; null if it has none.</summary>
    public string? OutdatedVersion() =>
        Members.FirstOrDefault(server => server.IsAlive && SupportedVersions.IsOutdated(server.Version))?.Version;
}
