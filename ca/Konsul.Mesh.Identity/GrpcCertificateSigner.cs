using System.Collections.Immutable;
using Google.Protobuf;
using Google.Protobuf.Collections;
using Grpc.Core;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Wire.V1;
using TrustBundle = Konsul.Mesh.Model.Identity.TrustBundle;

namespace Konsul.Mesh.Identity;

/// <summary>Asks the control plane to sign.</summary>
/// <param name="client">Its channel is responsible for any server authentication.</param>
/// <param name="proxyId">The caller's id in the catalog: what the certificate's id is derived from.</param>
/// <param name="headers">Sent with every call, such as a token.</param>
/// <param name="service">Set by a terminating gateway: the linked service to issue for.</param>
public sealed class GrpcCertificateSigner(Certificates.CertificatesClient client, string proxyId, string node, Metadata? headers = null, string service = "")
    : ICertificateSigner
{
    /// <summary>The node name of this machine, for a proxy that names no node.</summary>
    public string Host { get; init; } = "";

    public async Task<SignedChain> SignAsync(ReadOnlyMemory<byte> csr, CancellationToken cancellationToken)
    {
        var request = new SignRequest
        {
            Csr = ByteString.CopyFrom(csr.Span),
            ProxyId = proxyId,
            Node = node,
            Service = service,
            Host = Host,
        };
        using var call = client.SignAsync(request, new CallOptions(headers, cancellationToken: cancellationToken));
        var response = await call.ResponseAsync;
        return TrustDomain.TryParse(response.TrustDomain, out var domain)
            ? new SignedChain(Copy(response.Chain), new TrustBundle(domain, Copy(response.Roots)))
            : throw new InvalidDataException($"The CA returned an invalid trust domain \"{response.TrustDomain}\".");
    }

    private static ImmutableArray<ReadOnlyMemory<byte>> Copy(RepeatedField<ByteString> certificates) => [.. certificates.Select(c => c.Memory)];
}
