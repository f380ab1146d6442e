namespace Konsul.Mesh.Discovery.Configuration;

public sealed record DiscoveryOptions
{
    /// <summary>The datacenter whose catalog this server holds.</summary>
    public required string Datacenter { get; init; }

    /// <summary>The catalog node of proxies that name none.</summary>
    public required string NodeName { get; init; }

    /// <summary>The Kubernetes cluster of the proxy that is being translated; empty outside a named cluster.</summary>
    internal string Cluster { get; init; } = "";

    /// <summary>The decision when no intention matches.</summary>
    public bool DefaultAllow { get; init; }

    /// <summary>Whether proxies may use TLS 1.2 with each other.</summary>
    public bool AllowsTls12 { get; init; }

    /// <summary>Whether this server knows a leader. Proxies leave one that does not.</summary>
    public Func<bool> HasLeader { get; init; } = () => true;

    /// <summary>How long a stream waits for its proxy's registration before it ends with NOT_FOUND.</summary>
    public TimeSpan RegistrationWait { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The minimum interval between a stream's updates, so that a burst of changes becomes one push.</summary>
    public TimeSpan Coalesce { get; init; } = TimeSpan.FromMilliseconds(10);

    /// <summary>
    /// The minimum interval between a stream's updates for services that it does not call, by the number of streams with a directory.
    /// By default a server sends about 1,000 of them per second, and none is delayed on a server with few streams.
    /// </summary>
    public Func<int, TimeSpan> DirectoryDelay { get; init; } =
        streams => TimeSpan.FromMilliseconds(streams <= 100 ? 0 : Math.Min(streams, 5000));
}
