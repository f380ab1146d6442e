using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Net;
using Konsul.Mesh.Server.Configuration;

namespace Konsul.Mesh.Server.Features.Snapshots;

/// <summary>Saves the archive of <c>GET /v1/snapshot</c> to a local file.</summary>
internal static class SnapshotFiles
{
    /// <summary>The file appears only when it is complete and on disk. Only the owner can read it: it holds tokens.</summary>
    public static async Task SaveAsync(ReplicatedState state, string path, CancellationToken cancellation)
    {
        var (folder, partial) = (Path.GetDirectoryName(path)!, path + ".partial");
        var options = new FileStreamOptions { Mode = FileMode.Create, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        try
        {
            await using (var file = new FileStream(partial, options))
            {
                await StateArchive.WriteAsync(state.View, state.Log.Status.Term, ServerOptions.ProgramVersion, file, cancellation);
                file.Flush(flushToDisk: true);
            }

            File.Move(partial, path, overwrite: true);
            PrivateFiles.SyncDirectory(folder);
        }
        finally
        {
            File.Delete(partial);
        }
    }
}
