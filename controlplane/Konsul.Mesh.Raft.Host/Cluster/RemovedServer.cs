namespace Konsul.Mesh.Raft.Host.Cluster;

/// <summary>What a server says that learns that it belongs no more.</summary>
internal static class RemovedServer
{
    public static LogStoppedException Stopped(ulong node, Exception? inner = null) => new(
        $"Server {ServerId.Format(node)} was removed from the cluster. To rejoin as a new server, delete its data directory and restart "
        + $"it.",
        inner);
}
