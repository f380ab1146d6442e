using System.Runtime.InteropServices;
using Konsul.Mesh.Proxy.Core.Redis;

namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>
/// A rate limit key's <see cref="HashedName"/> as a value. It is the one that names the key in Redis, so that a key at rest can still be
/// reset there, and two keys share a bucket here only if they do there. The default value is that of the empty key.
/// </summary>
internal readonly record struct KeyDigest(ulong A, ulong B)
{
    public string Name => this == default ? "" : Convert.ToHexStringLower(MemoryMarshal.AsBytes(new ReadOnlySpan<KeyDigest>(in this)));

    public static KeyDigest Of(string key)
    {
        KeyDigest digest = default;
        if (key.Length > 0)
        {
            HashedName.Write(key, MemoryMarshal.AsBytes(new Span<KeyDigest>(ref digest)));
        }

        return digest;
    }
}
