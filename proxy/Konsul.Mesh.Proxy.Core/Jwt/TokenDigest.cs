using System.Buffers;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using Konsul.Mesh.Jwt;

namespace Konsul.Mesh.Proxy.Core.Jwt;

/// <summary>The whole SHA-256 of a token's text, including its signature.</summary>
internal readonly record struct TokenDigest(ulong A, ulong B, ulong C, ulong D)
{
    /// <returns>Null for text that is too long for a token, or is not ASCII and so might share its bytes with other text.</returns>
    public static TokenDigest? Of(string text)
    {
        if (text.Length > JwtValidator.MaxLength)
        {
            return null;
        }

        var bytes = ArrayPool<byte>.Shared.Rent(text.Length);
        var isAscii = Ascii.FromUtf16(text, bytes, out var length) == OperationStatus.Done;
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(bytes.AsSpan(0, length), hash);

        // A token is a credential, and the next user of the array may be any code in the process.
        bytes.AsSpan(0, length).Clear();
        ArrayPool<byte>.Shared.Return(bytes);
        return isAscii ? MemoryMarshal.Read<TokenDigest>(hash) : null;
    }
}
