using Konsul.Mesh.Server.Composition;
using Konsul.Mesh.Server.Features.Keys;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.Server.Scheduling;

namespace Konsul.Mesh.Server.Features.Snapshots;

/// <summary>Saves and restores snapshots, and takes scheduled backups.</summary>
internal static class SnapshotsModule
{
    public static void Map(ServerContext server, Keyring keyring)
    {
        var keys = new SnapshotKeys(server.State, keyring);
        var roots = new SnapshotRoots(server.State, keyring, server.Time);
        var folder = server.Settings.Backup.Directory ?? server.Settings.DataDirectory;
        var ownCopies = new RestoreCopies(folder, server.Datacenter, server.State, server.Time, server.Logger<RestoreCopies>());
        var restore = server.Own(new SnapshotRestore(server.State, ownCopies, async (snapshot, cancellation) =>
            server.Security.KeepThroughRestore(roots.Prepare(await keys.PrepareAsync(snapshot, cancellation)))));
        var copies = new ClusterCopies(server, ownCopies);
        server.PeerCalls.Add(PeerCallKind.ListRestoreCopies, copies.OnList);
        server.PeerCalls.Add(PeerCallKind.ReadRestoreCopy, copies.OnRead);
        server.Map(new SnapshotEndpoints(server.State, restore, copies, server.Identity.Version, server.Settings.DataDirectory));
    }

    public static void Start(ServerContext server)
    {
        server.Own(new BackupSchedule(
            server.Settings.Backup, server.Settings.DataDirectory, server.Datacenter, server.State,
            server.Own(new BackupMetrics(server.Parts.Metrics)), server.Time, server.Logger<BackupSchedule>())).Start();

        var uploads = new AbandonedUploads(server.State, server.Time);
        server.Own(new PeriodicTask(
            "Failed to drop the pieces of an abandoned restore", uploads.DropIfStalledAsync, TimeSpan.FromSeconds(1), server.Time,
            server.Logger<AbandonedUploads>())).Start();
    }
}
