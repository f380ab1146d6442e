namespace Konsul.Mesh.State.Kv;

/// <summary>The lock state and TTL of a key, stored separately because few keys have them.</summary>
internal sealed record KvLockAndTtl(ulong LockIndex, string Session, TimeSpan Ttl)
{
    /// <summary>Null when there is nothing to hold.</summary>
    public static KvLockAndTtl? Of(ulong lockIndex, string session, TimeSpan ttl) =>
        lockIndex == 0 && session.Length == 0 && ttl == TimeSpan.Zero ? null : new KvLockAndTtl(lockIndex, session, ttl);
}
