namespace Konsul.Mesh.Client;

/// <summary>An instance of a service whose health checks all pass.</summary>
public sealed class ServiceInstance
{
    /// <summary>The service ID, which is unique on its node.</summary>
    public required string Id { get; init; }

    /// <summary>The datacenter in which it is registered.</summary>
    public required string Datacenter { get; init; }

    /// <summary>An IP address or host name: the service's own, or else its node's.</summary>
    public required string Address { get; init; }

    /// <summary>The port, or 0 if it was registered without one.</summary>
    public required int Port { get; init; }

    /// <summary>The tags of the registration.</summary>
    public IReadOnlyList<string> Tags { get; init; } = [];

    /// <summary>The metadata of the registration.</summary>
    public IReadOnlyDictionary<string, string> Meta { get; init; } = new Dictionary<string, string>();
}
