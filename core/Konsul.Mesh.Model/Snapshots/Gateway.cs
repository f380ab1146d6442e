using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Model.Snapshots;

/// <summary>A gateway's listener configuration. Compared by reference: a change creates a new instance.</summary>
public sealed record Gateway
{
    /// <summary>Where its ports are bound.</summary>
    public required string Address { get; init; }

    /// <summary>An ingress gateway's listeners.</summary>
    public ImmutableArray<IngressPort> Ingress { get; init; } = [];

    /// <summary>Where a terminating or mesh gateway takes mTLS from peers; 0 for others.</summary>
    public int Port { get; init; }

    /// <summary>The clusters behind a terminating or mesh gateway.</summary>
    public ImmutableArray<string> Outside { get; init; } = [];

    /// <summary>True for a mesh gateway, which routes by SNI without terminating TLS.</summary>
    public bool PassesOn { get; init; }

    /// <summary>Null for the default.</summary>
    public RequestNormalization? Normalization { get; init; }

    /// <summary>DNS names that the gateway's certificate of the mesh should have.</summary>
    public ImmutableArray<string> Names { get; init; } = [];

    public Place Place { get; init; } = Place.Unknown;

    /// <summary>A line for each request; null for none.</summary>
    public AccessLogsConfig? AccessLogs { get; init; }

    /// <summary>The JWT providers that the permissions reference.</summary>
    public ImmutableArray<JwtProvider> TokenProviders { get; init; } = [];

    /// <summary>The external authorization of an ingress gateway.</summary>
    public IReadOnlyList<ExternalCheck> Checks { get; init; } = [];

    /// <summary>Every cluster that must be known before it can be used, some more than once.</summary>
    public IEnumerable<string> Clusters => Ingress.SelectMany(p => p.Hosts).Select(h => h.Cluster).Concat(Outside);
}
