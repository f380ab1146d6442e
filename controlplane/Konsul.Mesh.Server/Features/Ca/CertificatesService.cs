using Google.Protobuf;
using Grpc.Core;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Ca;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>The gRPC service <c>konsul.mesh.v1.Certificates</c>: signs a proxy's CSR and returns the chain.</summary>
internal sealed class CertificatesService(LeafIssuer issuer, CallerIdentity callers, ServerCertificate own)
    : Wire.V1.Certificates.CertificatesBase
{
    public override async Task<SignResponse> Sign(SignRequest request, ServerCallContext context)
    {
        var requester = $"{JsonValues.Shown(request.ProxyId)} at {context.Peer}";
        var node = await callers.CatchUpAsync(context, request.ProxyId, request.Node, request.Host);
        string service;
        try
        {
            service = callers.Authorize(context, request.ProxyId, node, request.Service).Service;
        }
        catch (RpcException e)
        {
            issuer.Refused(e.StatusCode.ToString(), requester, e.Status.Detail);
            throw;
        }

        var result = issuer.TrySign(request.Csr.Memory, issuer.IdOf(service), requester, callers.IngressOf(request.ProxyId, node)) ??
            throw new RpcException(new Status(StatusCode.ResourceExhausted, "CSR rate limit exceeded; try again later."));
        if (result.Certificate is not { } issued)
            throw new RpcException(new Status(StatusOf(result.Error), result.Reason));

        var response = new SignResponse { TrustDomain = issuer.Authority.TrustDomain.Name };
        response.Chain.AddRange(issued.Chain.Select(der => ByteString.CopyFrom(der.Span)));
        response.Roots.AddRange(Roots());
        return response;
    }

    public override Task<TrustBundleResponse> GetTrustBundle(TrustBundleRequest request, ServerCallContext context)
    {
        var response = new TrustBundleResponse { TrustDomain = issuer.Authority.TrustDomain.Name };
        response.Roots.AddRange(Roots());
        response.IssuerChain.AddRange(issuer.Authority.Root.Chain.Select(der => ByteString.CopyFrom(der.Span)));
        response.ServerLeaf = ByteString.CopyFrom(own.WithoutHostNames().Span);
        return Task.FromResult(response);
    }

    private IEnumerable<ByteString> Roots() => issuer.Bundle.Roots.Select(der => ByteString.CopyFrom(der.Span));

    private static StatusCode StatusOf(SigningError error) => error switch
    {
        SigningError.OtherId or SigningError.ForeignTrustDomain => StatusCode.PermissionDenied,
        SigningError.IssuerNotValid => StatusCode.FailedPrecondition,
        _ => StatusCode.InvalidArgument,
    };
}
