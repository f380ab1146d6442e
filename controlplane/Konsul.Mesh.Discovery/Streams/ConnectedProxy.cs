using System.Collections.Immutable;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Discovery.Streams;

/// <summary>A snapshot of one open stream's status.</summary>
/// <param name="ProxyId">The proxy's service id in the catalog.</param>
/// <param name="Node">Its catalog node.</param>
/// <param name="Service">The service that it stands for; empty while its registration is awaited.</param>
/// <param name="Version">The version that the proxy reports; may be empty.</param>
/// <param name="ConnectedSince">When the stream began.</param>
public sealed record ConnectedProxy(
    string ProxyId, string Node, string Service, string Version, DateTimeOffset ConnectedSince, ImmutableArray<ConnectedProxyType> Types)
{
    public ImmutableArray<string> Features { get; init; } = [];

    /// <summary>As the proxy reports it; may be empty.</summary>
    public string AdminAddress { get; init; } = "";

    /// <summary>As the proxy reports it; may be empty.</summary>
    public string MetricsAddress { get; init; } = "";

    /// <summary>The accessor ID of the token that opened the stream; empty without ACLs.</summary>
    public string TokenAccessor { get; init; } = "";

    /// <summary>See <see cref="DiscoveryService.ProxiesWithSyncedIndex"/>; otherwise 0.</summary>
    public ulong SyncedIndex { get; init; }

    public IReadOnlyList<UnusableSetting> SettingErrors { get; init; } = [];

    /// <summary>The clusters that are empty because its token cannot read their instances.</summary>
    public IEnumerable<string> UnreadableClusters { get; init; } = [];

    /// <summary>The services that it is meant to call, but whose instances its token cannot read.</summary>
    public IEnumerable<string> UnreadableServices { get; init; } = [];

    /// <summary>The services that it has loaded from its directory, mostly because its app has called them.</summary>
    public IEnumerable<string> LoadedServices { get; init; } = [];
}
