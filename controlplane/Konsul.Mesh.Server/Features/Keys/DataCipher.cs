using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;

namespace Konsul.Mesh.Server.Features.Keys;

/// <summary>
/// AES-256-GCM under the replicated data keys. Layout, version 1: the version (1 byte), the data key's ID (8), a random salt (16), a random
/// nonce (12), the tag (16), the ciphertext. Each value has its own key, expanded from the data key and the salt with HKDF (RFC 5869), so
/// GCM's limit of 2^32 random nonces per key (NIST SP 800-38D, section 8.3) does not apply to a data key.
/// </summary>
internal sealed class DataCipher(ReplicatedState state, Keyring keyring) : IDataCipher
{
    private const byte Version = 1;
    private const int SaltOffset = 1 + WrappedDataKey.IdSize;
    private const int NonceOffset = SaltOffset + 16;
    private const int TagOffset = NonceOffset + 12;
    private const int TagSize = 16;
    private const int HeaderSize = TagOffset + TagSize;

    private readonly ConcurrentDictionary<ulong, byte[]> _unwrapped = new();

    public async ValueTask<byte[]> EncryptAsync(ReadOnlyMemory<byte> plaintext, string context, CancellationToken cancellation)
    {
        var keys = await GetOrCreateKeysAsync(cancellation);
        var result = new byte[HeaderSize + plaintext.Length];
        result[0] = Version;
        Convert.FromHexString(keys.Keys[^1].Id).CopyTo(result, 1);
        RandomNumberGenerator.Fill(result.AsSpan(SaltOffset..TagOffset));
        using var aes = CreateAes(result);
        aes.Encrypt(
            result.AsSpan(NonceOffset..TagOffset), plaintext.Span, result.AsSpan(HeaderSize), result.AsSpan(TagOffset, TagSize),
            Encoding.UTF8.GetBytes(context));
        return result;
    }

    public byte[] Decrypt(ReadOnlySpan<byte> ciphertext, string context)
    {
        if (!HasHeader(ciphertext))
            throw ApiException.Failed("The encrypted value is damaged, or has an unknown format version");
        return Open(ciphertext, context) ?? throw ApiException.Failed("The encrypted value is damaged");
    }

    public byte[]? TryDecrypt(ReadOnlySpan<byte> ciphertext, string context)
    {
        if (!HasHeader(ciphertext))
            return null;
        var keyId = Convert.ToHexStringLower(ciphertext[1..SaltOffset]);
        var isOwnKey = DataKeys.Read(state.View) is { } record && record.Keys.Any(key => key.Id == keyId);
        return isOwnKey ? Open(ciphertext, context) : null;
    }

    private static bool HasHeader(ReadOnlySpan<byte> ciphertext) => ciphertext.Length >= HeaderSize && ciphertext[0] == Version;

    /// <returns>Null if the tag does not match.</returns>
    private byte[]? Open(ReadOnlySpan<byte> ciphertext, string context)
    {
        using var aes = CreateAes(ciphertext);
        var plaintext = new byte[ciphertext.Length - HeaderSize];
        try
        {
            aes.Decrypt(
                ciphertext[NonceOffset..TagOffset], ciphertext[HeaderSize..], ciphertext[TagOffset..HeaderSize], plaintext,
                Encoding.UTF8.GetBytes(context));
            return plaintext;
        }
        catch (CryptographicException)
        {
            return null;
        }
    }

    private async ValueTask<DataKeys> GetOrCreateKeysAsync(CancellationToken cancellation)
    {
        while (true)
        {
            var view = state.View;
            if (DataKeys.Read(view) is { } keys)
                return keys;

            // A server that loses the compare-and-set has applied the winner's record by the time it gets the result.
            var kek = keyring.InUse(view.Ca);
            var first = new DataKeys(kek.Id, [WrappedDataKey.Generate(kek.Bytes)]);
            await state.CheckAndSetAsync(first.Replace(view), cancellation);
        }
    }

    private AesGcm CreateAes(ReadOnlySpan<byte> header)
    {
        var id = header[1..SaltOffset];
        var number = BinaryPrimitives.ReadUInt64BigEndian(id);
        if (!_unwrapped.TryGetValue(number, out var dataKey))
            _unwrapped[number] = dataKey = Unwrap(Convert.ToHexStringLower(id));
        Span<byte> key = stackalloc byte[WrappedDataKey.Size];
        HKDF.Expand(HashAlgorithmName.SHA256, dataKey, key, header[..NonceOffset]);
        var aes = new AesGcm(key, TagSize);
        CryptographicOperations.ZeroMemory(key);
        return aes;
    }

    private byte[] Unwrap(string id)
    {
        if (DataKeys.Read(state.View) is not { } record || record.Keys.FirstOrDefault(k => k.Id == id) is not { } wrapped)
            throw new ApiException(503, $"This server does not have data key {id}");
        if (keyring.Find(record.KekId) is not { } kek)
            throw new ApiException(503, $"This server does not have key-encryption key {record.KekId}");
        try
        {
            return wrapped.Unwrap(kek.Bytes);
        }
        catch (CryptographicException)
        {
            throw ApiException.Failed($"Data key {id} is damaged");
        }
    }
}
