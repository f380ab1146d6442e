using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Grpc.Core;
using Grpc.Net.Client;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Net;
using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.State.Peerings;
using Konsul.Mesh.Wire.PeeringV1;

namespace Konsul.Mesh.Server.Features.Peerings;

/// <summary>Connects to a peer's servers, directly or through its mesh gateways, and verifies them against its roots.</summary>
internal sealed class PeeringClient(PeerMesh mesh, TimeProvider time)
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(3);

    private readonly SvidVerifier _verifier = SvidVerifier.For(mesh.Bundle());

    /// <param name="address">HOST:PORT.</param>
    public GrpcChannel Open(string address)
    {
        var (handler, (host, port)) = (GrpcHttpHandler.Create(), Model.Snapshots.Endpoint.Split(address));
        (handler.SslOptions, handler.ConnectTimeout) = (Tls(), ConnectTimeout);
        handler.ConnectCallback = async (_, cancellation) =>
            new NetworkStream(await HappyEyeballs.ConnectAsync(host, port, cancellation), ownsSocket: true);
        return GrpcChannel.ForAddress($"https://{ServiceSni.Servers}", new() { HttpHandler = handler, DisposeHttpClient = true });
    }

    /// <summary>Redeems a token at the first of its addresses that responds.</summary>
    /// <returns>What the peer says about itself now.</returns>
    /// <exception cref="ApiException">400 if the peer refuses, 500 if it is unreachable.</exception>
    public async Task<PeerMesh> EstablishAsync(TokenBody token, EstablishRequest request, CancellationToken cancellation)
    {
        List<string> errors = [];
        foreach (var address in MeshMapping.Addresses(token.Addresses))
        {
            using var channel = Open(address);
            using var call = new PeerStream.PeerStreamClient(channel)
                .Establish(PeeringSecrets.Headers(token.PeeringId, token.Secret), cancellationToken: cancellation);
            try
            {
                // A peer refuses a token without reading the request. The write may then fail, and only the response has the reason.
                _ = call.RequestStream.WriteAsync(request, cancellation);
                await call.ResponseStream.MoveNext(cancellation).WaitAsync(PeeringStream.Timeout, time, cancellation);
                return MeshMapping.Read(call.ResponseStream.Current) is var current && current.Domain == mesh.Domain
                    ? current
                    : throw new InvalidDataException("the peer's trust domain differs from the token's");
            }
            catch (RpcException e) when (e.StatusCode is StatusCode.PermissionDenied or StatusCode.NotFound or StatusCode.InvalidArgument)
            {
                throw ApiException.BadRequest($"The peer refused the token: {DisplayText.Of(e.Status.Detail, 200)}");
            }
            catch (Exception e) when (PeeringStream.IsFailure(e) && !cancellation.IsCancellationRequested)
            {
                errors.Add($"{address}: {DisplayText.Of(PeeringStream.Describe(e), 200)}");
            }
        }

        throw ApiException.Failed($"Cannot reach the peer's servers: {string.Join("; ", errors)}");
    }

    /// <summary>Whether a TLS handshake at this address ends at one of the peer's servers.</summary>
    public async Task<bool> LeadsToPeerAsync(IPEndPoint address, CancellationToken cancellation)
    {
        using var deadline = new Deadline(ConnectTimeout, time, cancellation);
        try
        {
            await using var tls = new SslStream(new NetworkStream(await HappyEyeballs.ConnectAsync([address], deadline.Token), true));
            await tls.AuthenticateAsClientAsync(Tls(), deadline.Token);
            return true;
        }
        catch (Exception e) when (e is SocketException or IOException or AuthenticationException or OperationCanceledException)
        {
            return false;
        }
    }

    private SslClientAuthenticationOptions Tls() => new()
    {
        TargetHost = ServiceSni.Servers,
        AllowTlsResume = false,
        CertificateChainPolicy = ChainPolicies.TrustingNothing(),
        RemoteCertificateValidationCallback = (_, certificate, chain, _) => _verifier.Verify(
            certificate as X509Certificate2, chain?.ChainPolicy.ExtraStore, time.GetUtcNow(), SvidUsage.Server,
            SpiffeId.ForServer(TrustDomain.Parse(mesh.Domain), mesh.Datacenter)).Accepted,
    };
}
