using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Releases.Recordings;

/// <summary>Moves a server's files into a recording.</summary>
internal static class ServerFiles
{
    /// <summary>Leaves the data directory of the cluster's only Raft server in <paramref name="folder"/>, beside its keys.</summary>
    public static async Task KillAndSaveAsync(ClusterProcesses cluster, string folder)
    {
        var data = cluster.DataDirectory(0);
        await cluster.KillAsync(0);
        Directory.CreateDirectory(folder);
        Directory.Move(data, Path.Combine(folder, "data"));
        File.Copy($"{data}.kek", Path.Combine(folder, "data.kek"));
        if (File.Exists($"{data}.kek.keyring"))
        {
            File.Copy($"{data}.kek.keyring", Path.Combine(folder, "data.kek.keyring"));
        }
    }
}
