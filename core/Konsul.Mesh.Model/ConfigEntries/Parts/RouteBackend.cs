using System.Collections.Immutable;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>How a gateway calls the instances of a service that have no sidecar.</summary>
public sealed record RouteBackend
{
    public string Service { get; init => field = value ?? ""; } = "";

    /// <summary>They speak HTTP/2 with prior knowledge.</summary>
    public bool Http2 { get; init; }

    /// <summary>IP:PORT of those that are not in the catalog.</summary>
    public ImmutableArray<string> Addresses { get; init => field = value.IsDefault ? [] : value; } = [];
}
