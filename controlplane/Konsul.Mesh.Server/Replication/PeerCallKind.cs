using Konsul.Mesh.Raft.Host.Cluster;

namespace Konsul.Mesh.Server.Replication;

/// <summary>The RPCs between servers, other than consensus. The numbers are part of the wire protocol, and 0 is retired.</summary>
internal static class PeerCallKind
{
    /// <summary>Lists a server's connected proxies as JSON; the body names one proxy, or is empty for all.</summary>
    public const ushort ListProxies = ClusterNode.FirstHostKind + 1;

    /// <summary>Reports which CA roots a server and its proxies have acknowledged.</summary>
    public const ushort GetTrustReport = ClusterNode.FirstHostKind + 2;

    /// <summary>Renews a session on the leader.</summary>
    public const ushort RenewSession = ClusterNode.FirstHostKind + 3;

    /// <summary>Lists the changes of a server's streams and heartbeats; the leader polls it every second.</summary>
    public const ushort ListConnected = ClusterNode.FirstHostKind + 4;

    /// <summary>Resets a TTL check's timer on the server that runs it.</summary>
    public const ushort UpdateTtl = ClusterNode.FirstHostKind + 5;

    /// <summary>Fetches the traffic reports that a server has received since the last call.</summary>
    public const ushort PullTraffic = ClusterNode.FirstHostKind + 6;

    /// <summary>Fetches one page of a server's whole traffic window.</summary>
    public const ushort CopyTraffic = ClusterNode.FirstHostKind + 7;

    /// <summary>Keeps a tap in force on a server's proxies, and fetches its events.</summary>
    public const ushort PollTap = ClusterNode.FirstHostKind + 8;

    /// <summary>Fetches a server's clock, certificate expiry and discovery streams.</summary>
    public const ushort GetStatus = ClusterNode.FirstHostKind + 9;

    /// <summary>Fetches all key-encryption keys in a server's files, 32 bytes each.</summary>
    public const ushort GetKeyring = ClusterNode.FirstHostKind + 10;

    /// <summary>Reports the IDs of a server's key-encryption keys.</summary>
    public const ushort GetKeyReport = ClusterNode.FirstHostKind + 11;

    /// <summary>Starts to acquire the key-encryption key whose ID is the body; responds as <see cref="GetKeyReport"/>.</summary>
    public const ushort PrepareKey = ClusterNode.FirstHostKind + 12;

    /// <summary>Lists a server's streams to peered meshes, and which of their roots its proxies have.</summary>
    public const ushort ListPeeringStreams = ClusterNode.FirstHostKind + 13;

    /// <summary>Lists a server's discovery streams that rejected their last update.</summary>
    public const ushort ListNacks = ClusterNode.FirstHostKind + 14;

    /// <summary>Lists the services that the proxyless clients on a server's streams have dialed, as JSON.</summary>
    public const ushort ListDialed = ClusterNode.FirstHostKind + 15;

    /// <summary>Has no handler: a server of any release shows that it runs by responding that it does not know this kind.</summary>
    public const ushort Ping = ClusterNode.FirstHostKind + 16;

    /// <summary>Lists the snapshots that a server saved before restores, as JSON.</summary>
    public const ushort ListRestoreCopies = ClusterNode.FirstHostKind + 17;

    /// <summary>Fetches one chunk of such a snapshot.</summary>
    public const ushort ReadRestoreCopy = ClusterNode.FirstHostKind + 18;

    /// <summary>Asks a server's proxies about their rate limits, and fetches the answers that have arrived.</summary>
    public const ushort PollRateLimits = ClusterNode.FirstHostKind + 19;
}
