using System.Security.Cryptography;
using System.Text;

namespace Konsul.Mesh.Proxy.Core.Redis;

/// <summary>Hashes client-supplied values before they are stored or shown, because they may be secret or long.</summary>
internal static class HashedName
{
    private const int Bytes = 16;

    /// <summary>Stable across proxies. Empty input gives an empty result.</summary>
    public static string Of(string text)
    {
        Span<byte> name = stackalloc byte[Bytes];
        Write(text, name);
        return text.Length == 0 ? "" : Convert.ToHexStringLower(name);
    }

    /// <param name="name">Gets the 16 bytes that <see cref="Of"/> spells in hexadecimal.</param>
    public static void Write(string text, Span<byte> name)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(Encoding.UTF8.GetBytes(text), hash);
        hash[..Bytes].CopyTo(name);
    }
}
