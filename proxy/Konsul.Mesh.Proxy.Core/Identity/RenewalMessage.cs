using System.Buffers.Binary;
using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Model.Identity;

namespace Konsul.Mesh.Proxy.Core.Identity;

/// <summary>A renewed certificate, and the connections for which its key has signed. The format is in docs/internals/kmux.md.</summary>
internal sealed record RenewalMessage(X509Certificate2 Leaf, X509Certificate2Collection Intermediates, UInt128[] Connections)
{
    public const int MaxConnections = 256;

    private const int MaxLength = 32 * 1024;
    private const int IdLength = 16;
    private const DSASignatureFormat SignatureFormat = DSASignatureFormat.Rfc3279DerSequence;

    public static byte[] Encode(WorkloadIdentity identity, IEnumerable<UInt128> connections)
    {
        var ids = connections.SelectMany(Bytes).ToArray();
        using var key = identity.Leaf.GetECDsaPrivateKey() ?? throw new IOException("Only ECDSA certificates can be announced.");
        var writer = new AsnWriter(AsnEncodingRules.DER);
        using (writer.PushSequence())
        {
            writer.WriteOctetString(ids);
            writer.WriteOctetString(key.SignData(Signed(ids), HashAlgorithmName.SHA256, SignatureFormat));
            foreach (var certificate in identity.Handshake.IntermediateCertificates.Prepend(identity.Leaf))
            {
                writer.WriteEncodedValue(certificate.RawDataMemory.Span);
            }
        }

        var message = new byte[sizeof(ushort) + writer.GetEncodedLength()];
        BinaryPrimitives.WriteUInt16BigEndian(message, (ushort)writer.Encode(message.AsSpan(sizeof(ushort))));
        return message;
    }

    /// <summary>Checks the signature. Whether the certificate is trusted is for the caller to decide.</summary>
    /// <exception cref="IOException">The message is truncated, too long, malformed or not signed by its certificate's key.</exception>
    public static async Task<RenewalMessage> ReadAsync(Stream stream, CancellationToken cancellation)
    {
        var prefix = new byte[sizeof(ushort)];
        await stream.ReadExactlyAsync(prefix, cancellation);
        var length = BinaryPrimitives.ReadUInt16BigEndian(prefix);
        var body = length <= MaxLength ? new byte[length] : throw new IOException($"The renewal message exceeds {MaxLength} bytes.");
        await stream.ReadExactlyAsync(body, cancellation);
        try
        {
            return Decode(new AsnReader(body, AsnEncodingRules.DER).ReadSequence());
        }
        catch (Exception e) when (e is AsnContentException or CryptographicException)
        {
            throw new IOException($"The renewal message is malformed: {e.Message}", e);
        }
    }

    private static RenewalMessage Decode(AsnReader reader)
    {
        var (ids, signature) = (reader.ReadOctetString(), reader.ReadOctetString());
        var leaf = X509CertificateLoader.LoadCertificate(reader.ReadEncodedValue().Span);
        using var key = leaf.GetECDsaPublicKey();
        if (ids.Length % IdLength != 0 || key?.VerifyData(Signed(ids), signature, HashAlgorithmName.SHA256, SignatureFormat) != true)
        {
            throw new IOException("The renewal message is not signed by its certificate's key.");
        }

        X509Certificate2Collection intermediates = [];
        while (reader.HasData && intermediates.Count <= SvidVerifier.MaxOtherCertificates)
        {
            intermediates.Add(X509CertificateLoader.LoadCertificate(reader.ReadEncodedValue().Span));
        }

        return new RenewalMessage(leaf, intermediates, [.. ids.Chunk(IdLength).Select(id => BinaryPrimitives.ReadUInt128BigEndian(id))]);
    }

    /// <summary>The prefix keeps the signature from being valid in another protocol.</summary>
    private static byte[] Signed(byte[] ids) => [.. "konsul-renew/1\0"u8, .. ids];

    private static byte[] Bytes(UInt128 id)
    {
        var bytes = new byte[IdLength];
        BinaryPrimitives.WriteUInt128BigEndian(bytes, id);
        return bytes;
    }
}
