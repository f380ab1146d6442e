using Konsul.Mesh.State;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Kv;

namespace Konsul.Mesh.Api.Replication;

/// <summary>
/// A server announces the quota that it can hold in the flags of a reserved key. Every release replicates that, and no client can write it.
/// </summary>
public static class AnnouncedQuotas
{
    public static KvSet Announce(string server, long quota) =>
        new() { Key = KeyOf(server), Flags = (ulong)quota, Importance = WritePriority.Essential };

    /// <returns>Null for a server that has announced none.</returns>
    public static long? Of(StateView view, string server) => (long?)view.Kv.Get(KeyOf(server))?.Flags;

    private static string KeyOf(string server) => RunningRecords.Quotas + server;
}
