using System.Collections.Immutable;
using System.Net;

namespace Konsul.Mesh.Hosting.Admin;

/// <summary>Who may use an admin endpoint's routes other than its probes and metrics. By default, only this machine may.</summary>
public sealed record AdminAccess
{
    public const string ReadOption = "admin-allow-read-from";
    public const string WriteOption = "admin-allow-write-from";

    /// <summary>The networks that may use the GET routes, besides this machine and <see cref="WriteFrom"/>.</summary>
    public ImmutableArray<IPNetwork> ReadFrom { get; init; } = [];

    /// <summary>The networks that may use the POST routes; empty for this machine.</summary>
    public ImmutableArray<IPNetwork> WriteFrom { get; init; } = [];

    /// <param name="bound">The address that the endpoint listens on. If that is not on loopback, local clients connect from it.</param>
    public bool Allows(IPAddress? client, IPAddress bound, bool isWrite)
    {
        if (client is null || LocalCallers.IsForwarded(client))
        {
            return false;
        }

        var isLocal = LocalCallers.Includes(client) || client.Equals(bound);
        var isWriter = WriteFrom.IsEmpty ? isLocal : WriteFrom.Any(network => network.Contains(client));
        var isReader = isLocal || ReadFrom.Any(network => network.Contains(client));
        return isWriter || (isReader && !isWrite);
    }
}
