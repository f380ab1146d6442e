using Grpc.Core;
using Konsul.Mesh.Identity;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Proxy.Control;

/// <summary>Asks the preferred server to sign, once the sidecar is registered: before that, there is nobody to sign for.</summary>
/// <param name="service">Set by a terminating gateway: the service that it speaks for.</param>
internal sealed class GatedSigner(ServerPool servers, Task registered, ProxyNode node, string service = "") : ICertificateSigner
{
    private string _server = "";
    private bool _needsNewConnection;

    public void ReportInvalid()
    {
        servers.Avoid(_server);
        _needsNewConnection = true;
    }

    public async Task<SignedChain> SignAsync(ReadOnlyMemory<byte> csr, CancellationToken cancellationToken)
    {
        await registered.WaitAsync(cancellationToken);
        _server = servers.Preferred;

        // Behind a load balancer only a new connection can reach another server. The shared one also carries the discovery stream.
        using var temporary = _needsNewConnection ? servers.CreateLink(_server) : null;
        var (link, credential) = (temporary ?? servers.Link(_server), servers.Credential);
        var client = new Certificates.CertificatesClient(link.Invoker);
        try
        {
            var signed = await new GrpcCertificateSigner(client, node.ProxyId, node.Node, credential.Headers, service) { Host = node.Host }
                .SignAsync(csr, cancellationToken);
            _needsNewConnection = false;
            return signed;
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.PermissionDenied)
        {
            credential.Reject();
            throw;
        }
        catch (RpcException e) when (e.StatusCode is not (StatusCode.InvalidArgument or StatusCode.NotFound))
        {
            // A server that is away, or signs too many already: the next attempt goes elsewhere. A refusal would be the same there.
            servers.Avoid(link.Address);
            throw;
        }
    }
}
