using Konsul.Mesh.State.Cluster;

namespace Konsul.Mesh.Server.Replication;

/// <summary>The other servers of this datacenter, whichever engine keeps the log. <see cref="PeerCallKind"/> has the call kinds.</summary>
internal interface IServerPeers
{
    /// <summary>
    /// Whether a server that does not respond may still be serving proxies. A Raft follower that is cut off from the leader fails its
    /// heartbeats, so its proxies move; a server on etcd needs only etcd.
    /// </summary>
    bool ServeWhileUnreachable { get; }

    /// <summary>Names of the live servers, this one included. Complete on the leader only.</summary>
    IReadOnlySet<string> Alive(TimeSpan within);

    /// <summary>Calls one server; the response is empty if it did not respond. Keep the body below 3 KiB: with etcd it is in a URL.</summary>
    Task<ReadOnlyMemory<byte>> CallAsync(ServerMember server, ushort kind, ReadOnlyMemory<byte> body, CancellationToken cancellation);

    /// <summary>Calls all others concurrently. A server that did not respond has an empty response.</summary>
    Task<IReadOnlyList<(string Server, ReadOnlyMemory<byte> Response)>> CallEachAsync(
        ushort kind, ReadOnlyMemory<byte> body, CancellationToken cancellationToken);
}
