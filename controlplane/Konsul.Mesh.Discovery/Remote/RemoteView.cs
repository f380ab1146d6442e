using System.Collections.Immutable;
using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Discovery.Remote;

/// <summary>What is known of other datacenters, as of one moment.</summary>
public sealed record RemoteView
{
    public static RemoteView Empty { get; } = new();

    /// <summary>All others, by name.</summary>
    public ImmutableArray<string> Datacenters { get; init; } = [];

    /// <summary>A service that is not here may have instances all the same; one without instances has none.</summary>
    public ImmutableDictionary<RemoteService, ImmutableArray<Endpoint>> Services { get; init; } = ImmutableDictionary<RemoteService, ImmutableArray<Endpoint>>.Empty;

    /// <summary>Whether nothing changed between the two moments.</summary>
    internal bool IsSameAs(RemoteView other) => ReferenceEquals(Services, other.Services) && Datacenters.SequenceEqual(other.Datacenters);
}
