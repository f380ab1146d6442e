using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Model.Snapshots;

/// <summary>A plain local port that leads to one cluster.</summary>
public sealed record OutboundListener
{
    /// <summary>Unique in a snapshot: <c>upstream:address:port</c>.</summary>
    public required string Name { get; init; }

    public required string Address { get; init; }

    public required int Port { get; init; }

    public ServiceProtocol Protocol { get; init; }

    /// <summary>The <see cref="Cluster.Name"/> it leads to.</summary>
    public required string Cluster { get; init; }

    /// <summary>Whether it stands in for the same port of 127.0.0.1, for one Unix user. Only the sidecar itself sets this.</summary>
    public bool IsPrivate { get; init; }

    /// <summary>Null for the default.</summary>
    public RequestNormalization? Normalization { get; init; }
}
