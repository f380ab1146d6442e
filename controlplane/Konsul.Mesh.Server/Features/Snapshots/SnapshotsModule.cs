using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Keys;

namespace Konsul.Mesh.Server.Features.Snapshots;

/// <summary>Saves and restores snapshots, and takes scheduled backups.</summary>
internal static class SnapshotsModule
{
    public static void Map(ServerContext server, Keyring keyring)
    {
        var keys = new SnapshotKeys(server.State, keyring);
        var roots = new SnapshotRoots(server.State, keyring, server.Time);
        var restore = new SnapshotRestore(server.State, async (snapshot, cancellation) =>
            server.Security.KeepThroughRestore(roots.Prepare(await keys.PrepareAsync(snapshot, cancellation))));
        server.Map(new SnapshotEndpoints(server.State, restore, server.Identity.Version, server.Settings.DataDirectory));
    }

    public static void Start(ServerContext server) => server.Own(new BackupSchedule(
        server.Settings.Backup, server.Settings.DataDirectory, server.Datacenter, server.State,
        server.Own(new BackupMetrics(server.Parts.Metrics)), server.Time, server.Logger<BackupSchedule>())).Start();
}
