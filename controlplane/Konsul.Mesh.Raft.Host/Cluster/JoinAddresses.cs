using System.Net.Sockets;
using Konsul.Mesh.Net;
using Konsul.Mesh.Raft.Host.Peers;

namespace Konsul.Mesh.Raft.Host.Cluster;

/// <summary>Expands join addresses: a host name stands for every server that it has a record for, as a headless Service does.</summary>
internal static class JoinAddresses
{
    /// <summary>A name that does not resolve yet is kept, so that connecting to it reports the cause.</summary>
    public static async Task<PeerAddress[]> ResolveAsync(IEnumerable<PeerAddress> addresses, CancellationToken cancellationToken)
    {
        var resolved = await Task.WhenAll(addresses.Select(a => ResolveAsync(a, cancellationToken)));
        return [.. resolved.SelectMany(a => a).Distinct()];
    }

    private static async Task<IEnumerable<PeerAddress>> ResolveAsync(PeerAddress address, CancellationToken cancellationToken)
    {
        try
        {
            var endpoints = await HappyEyeballs.ResolveAsync(address.Host, address.Port, cancellationToken);
            return endpoints.Select(e => address with { Host = e.Address.ToString() });
        }
        catch (SocketException)
        {
            return [address];
        }
    }
}
