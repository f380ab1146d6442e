using System.Security.Cryptography;
using System.Text;
using Konsul.Mesh.Ca;

namespace Konsul.Mesh.Server.Features.Keys;

/// <summary>A data key, encrypted with the key-encryption key.</summary>
/// <param name="Id">8 random bytes in hexadecimal, so that keys of different clusters and snapshots never share an ID.</param>
/// <param name="Wrapped">A <see cref="SealedKey"/> envelope that authenticates the ID.</param>
internal sealed record WrappedDataKey(string Id, byte[] Wrapped)
{
    public const int IdSize = 8;
    public const int Size = 32;

    public static WrappedDataKey Generate(ReadOnlySpan<byte> kek) =>
        Wrap(RandomNumberGenerator.GetHexString(IdSize * 2, lowercase: true), RandomNumberGenerator.GetBytes(Size), kek);

    /// <exception cref="CryptographicException">It is damaged, or was wrapped with another key.</exception>
    public byte[] Unwrap(ReadOnlySpan<byte> kek) => SealedKey.Open(Wrapped, kek, Context(Id));

    public WrappedDataKey Rewrap(ReadOnlySpan<byte> from, ReadOnlySpan<byte> to) => Wrap(Id, Unwrap(from), to);

    private static WrappedDataKey Wrap(string id, byte[] key, ReadOnlySpan<byte> kek)
    {
        var wrapped = SealedKey.Seal(key, kek, Context(id));
        CryptographicOperations.ZeroMemory(key);
        return new WrappedDataKey(id, wrapped);
    }

    private static byte[] Context(string id) => Encoding.ASCII.GetBytes($"konsul data key {id}");
}
