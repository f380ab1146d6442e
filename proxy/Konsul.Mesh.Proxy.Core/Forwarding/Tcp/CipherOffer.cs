using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Tcp;

/// <summary>The parts of a ClientHello that say which kinds of server key the client can verify.</summary>
/// <param name="SignatureSchemes">Of RFC 8446 section 4.2.3.</param>
internal sealed record CipherOffer(TlsCipherSuite[] Suites, ushort[] SignatureSchemes)
{
    private const string EcPublicKey = "1.2.840.10045.2.1";
    private static readonly ushort[] EcdsaSchemes = [0x0403, 0x0503, 0x0603];
    private static readonly ushort[] RsaSchemes = [0x0401, 0x0501, 0x0601, 0x0804, 0x0805, 0x0806];

    /// <summary>Waits for the ClientHello, and leaves it in the socket.</summary>
    /// <returns>Null if it is invalid or late, which the handshake then reports.</returns>
    public static async Task<CipherOffer?> PeekAsync(SocketStream client, TimeSpan timeout, TimeProvider time)
    {
        await ClientPreface.PeekAsync(client, timeout, time);
        using var block = client.Budget.Pool.Rent(ClientHello.MaxLength);
        var buffer = block.Memory.Span[..ClientHello.MaxLength];
        try
        {
            return ClientHello.OfferOf(buffer[..Math.Max(client.Peek(buffer), 0)]);
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    /// <summary>In TLS 1.2 the cipher suite names the kind of key too. Those of TLS 1.3 work with any.</summary>
    /// <param name="versions">Those that the server has enabled.</param>
    public bool Accepts(X509Certificate2 certificate, SslProtocols versions)
    {
        var isEcdsa = certificate.GetKeyAlgorithm() == EcPublicKey;
        var (schemes, suiteName) = isEcdsa ? (EcdsaSchemes, "_ECDSA_") : (RsaSchemes, "_RSA_");
        var usesTls13 = versions.HasFlag(SslProtocols.Tls13)
            && Suites.Any(suite => suite is >= TlsCipherSuite.TLS_AES_128_GCM_SHA256 and <= TlsCipherSuite.TLS_CHACHA20_POLY1305_SHA256);
        var hasSuite = usesTls13 || Suites.Any(suite => Enum.GetName(suite)?.Contains(suiteName, StringComparison.Ordinal) == true);
        return hasSuite && SignatureSchemes.Any(schemes.Contains);
    }
}
