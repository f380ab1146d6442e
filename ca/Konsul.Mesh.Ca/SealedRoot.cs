using System.Collections.Immutable;
using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Model.Identity;

namespace Konsul.Mesh.Ca;

/// <summary>A root with its encrypted private key: everything needed to sign after a restart. Safe to store and replicate.</summary>
/// <param name="ClusterId">Names the trust domain.</param>
/// <param name="Certificate">The self-signed root in DER.</param>
/// <param name="Key">
/// The PKCS#8 key in a <see cref="SealedKey"/> envelope (version 1). For an imported intermediate CA (version 2), the byte 2 and the
/// <see cref="Chain"/> as a DER sequence precede that envelope, which authenticates them.
/// </param>
/// <param name="KeyId">The root's subject key identifier, hex with colons.</param>
public sealed record SealedRoot(Guid ClusterId, ReadOnlyMemory<byte> Certificate, ReadOnlyMemory<byte> Key, string KeyId)
{
    private const byte VersionWithChain = 2;

    public TrustDomain TrustDomain => TrustDomain.ForCluster(ClusterId);

    /// <summary>The root's name and key signed by the previous root (DER), for peers that trust only that one. Empty if none.</summary>
    public ReadOnlyMemory<byte> CrossSigned { get; init; }

    /// <summary>
    /// The imported intermediate CA and its issuers up to, but excluding, the organisation's root (DER). Otherwise empty.
    /// </summary>
    public ImmutableArray<ReadOnlyMemory<byte>> Chain => ChainOf(Key);

    /// <summary>Reads <see cref="Chain"/> from a stored <see cref="Key"/> without decrypting it.</summary>
    /// <exception cref="CryptographicException">The stored key is damaged.</exception>
    public static ImmutableArray<ReadOnlyMemory<byte>> ChainOf(ReadOnlyMemory<byte> key) => Split(key).Chain;

    /// <summary>Whether a stored <see cref="Key"/> opens with this key-encryption key.</summary>
    public static bool IsSealedWith(ReadOnlyMemory<byte> certificate, ReadOnlyMemory<byte> key, ReadOnlySpan<byte> keyEncryptionKey)
    {
        try
        {
            var header = key.Span[..Split(key).HeaderSize];
            CryptographicOperations.ZeroMemory(
                SealedKey.Open(key.Span[header.Length..], keyEncryptionKey, Context(certificate.Span, header)));
            return true;
        }
        catch (CryptographicException)
        {
            return false;
        }
    }

    /// <summary>A stored <see cref="Key"/> under another key-encryption key, in the same format version.</summary>
    /// <exception cref="CryptographicException">It is damaged, or not sealed with <paramref name="from"/>.</exception>
    public static byte[] Reseal(ReadOnlyMemory<byte> certificate, ReadOnlyMemory<byte> key, ReadOnlySpan<byte> from, ReadOnlySpan<byte> to)
    {
        var header = key.Span[..Split(key).HeaderSize];
        var context = Context(certificate.Span, header);
        var secret = SealedKey.Open(key.Span[header.Length..], from, context);
        try
        {
            return [.. header, .. SealedKey.Seal(secret, to, context)];
        }
        finally
        {
            CryptographicOperations.ZeroMemory(secret);
        }
    }

    internal static SealedRoot Seal(
        Guid clusterId, byte[] certificate, SigningKey key, IReadOnlyList<byte[]> chain, ReadOnlySpan<byte> keyEncryptionKey)
    {
        byte[] header = chain.Count == 0 ? [] : [VersionWithChain, .. Encode(chain)];
        using var loaded = X509CertificateLoader.LoadCertificate(certificate);
        var secret = key.ExportPkcs8();
        try
        {
            byte[] stored = [.. header, .. SealedKey.Seal(secret, keyEncryptionKey, Context(certificate, header))];
            return new SealedRoot(clusterId, certificate, stored, CertificateText.KeyId(loaded));
        }
        finally
        {
            CryptographicOperations.ZeroMemory(secret);
        }
    }

    internal SigningKey Unseal(X509Certificate2 certificate, ReadOnlySpan<byte> keyEncryptionKey)
    {
        var header = Split(Key).HeaderSize;
        var secret = SealedKey.Open(Key.Span[header..], keyEncryptionKey, Context(Certificate.Span, Key.Span[..header]));
        try
        {
            return SigningKey.Load(secret, certificate);
        }
        finally
        {
            CryptographicOperations.ZeroMemory(secret);
        }
    }

    private static byte[] Context(ReadOnlySpan<byte> certificate, ReadOnlySpan<byte> header) =>
        [.. SHA256.HashData(certificate), .. header];

    private static byte[] Encode(IReadOnlyList<byte[]> chain)
    {
        var writer = new AsnWriter(AsnEncodingRules.DER);
        using (writer.PushSequence())
        {
            foreach (var certificate in chain)
            {
                writer.WriteEncodedValue(certificate);
            }
        }

        return writer.Encode();
    }

    private static (ImmutableArray<ReadOnlyMemory<byte>> Chain, int HeaderSize) Split(ReadOnlyMemory<byte> key)
    {
        if (key.Span is not [VersionWithChain, ..])
        {
            return ([], 0);
        }

        try
        {
            var reader = new AsnReader(key[1..], AsnEncodingRules.DER);
            var headerSize = 1 + reader.PeekEncodedValue().Length;
            var chain = ImmutableArray.CreateBuilder<ReadOnlyMemory<byte>>();
            for (var certificates = reader.ReadSequence(); certificates.HasData;)
            {
                chain.Add(certificates.ReadEncodedValue());
            }

            return (chain.DrainToImmutable(), headerSize);
        }
        catch (AsnContentException e)
        {
            throw new CryptographicException("The certificate chain stored with the CA key is damaged.", e);
        }
    }
}
