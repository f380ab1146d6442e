using System.Collections.Immutable;
using System.Net;

namespace Konsul.Mesh.Server.Configuration;

/// <summary>What keeps clients of the HTTP API within bounds; as it is here, nothing does.</summary>
internal sealed record ProtectionOptions
{
    public const int DefaultMaxConnections = 65_536;

    /// <summary>Open connections per listener.</summary>
    public int MaxConnections { get; init; } = DefaultMaxConnections;

    /// <summary>Open connections of one address to the HTTP port; 0: no limit.</summary>
    public int MaxConnectionsPerClient { get; init; }

    public RequestLimitMode Mode { get; init; }

    /// <summary>Reads per second that all clients together may ask of this server; 0: no limit.</summary>
    public double ReadRate { get; init; }

    /// <summary>Writes per second, likewise.</summary>
    public double WriteRate { get; init; }

    /// <summary>Where writes may come from; empty: anywhere.</summary>
    public ImmutableArray<IPNetwork> WriteFrom { get; init; } = [];

    /// <summary>Starts of paths that are not served, decoded.</summary>
    public ImmutableArray<string> Blocked { get; init; } = [];

    /// <summary>Added to every answer.</summary>
    public ImmutableArray<KeyValuePair<string, string>> Headers { get; init; } = [];
}
