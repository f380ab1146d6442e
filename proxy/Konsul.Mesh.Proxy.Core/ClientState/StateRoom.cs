using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.ClientState;

/// <summary>
/// How much state a proxy lets its clients and their identity providers create. Each bound is for the proxy as a whole, and is a fixed
/// part of what the memory limit leaves beyond the program's own needs. The comments give the values for a limit of 64 MiB.
/// </summary>
/// <param name="MemoryLimit">In bytes; 0 for none, which bounds nothing.</param>
internal readonly record struct StateRoom(long MemoryLimit)
{
    private const long KiB = 1024;
    private const long MiB = 1024 * KiB;

    /// <summary>What a busy proxy takes without any such state.</summary>
    private const long BaseMemory = 32 * MiB;

    /// <summary>So that the features work at all under a limit that is too low.</summary>
    private const long LeastSpare = 8 * MiB;

    /// <summary>131,072 partly used buckets of rate limits, of about 70 bytes each.</summary>
    public long LimitKeys => OneFor(256);

    /// <summary>1,024 of those keys that have an object because they are in use, and as many because they are being refused.</summary>
    public long LimitObjects => OneFor(32 * KiB);

    /// <summary>32,768 verified tokens, of about 90 bytes each.</summary>
    public long Tokens => OneFor(KiB);

    /// <summary>4 MiB for the signing keys of all JWT providers.</summary>
    public long SigningKeyBytes => OneFor(8);

    /// <summary>1 MiB for a JWKS file, as for a download.</summary>
    public long JwksFileBytes => OneFor(32);

    /// <summary>4 downloads of a JWKS at a time, of up to 2 MiB each with their buffers.</summary>
    public int JwksDownloads => (int)Math.Min(OneFor(8 * MiB), int.MaxValue);

    /// <summary>4,096 metric series of about 1 KiB, beyond which those of deleted upstreams and departed callers are dropped.</summary>
    public long Series => OneFor(8 * KiB);

    /// <summary>512 clusters of about 11 KiB for single pods or hosts, which a client creates by calling them.</summary>
    public long Clusters => OneFor(64 * KiB);

    public static StateRoom Of(BufferBudget buffers) => new(buffers.MemoryLimit);

    /// <summary>The reason in a setting's error.</summary>
    /// <param name="what">Such as "1000 keys".</param>
    public string Leaves(string what) => $"Its memory limit of {MemoryLimit / MiB} MiB leaves room for {what}.";

    private long OneFor(long spareBytes) => MemoryLimit > 0 ? Math.Max(MemoryLimit - BaseMemory, LeastSpare) / spareBytes : long.MaxValue;
}
