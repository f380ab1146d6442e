using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Grpc.Core;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Acl;

public sealed class RevocationTests(AclServer acl) : IClassFixture<AclServer>
{
    private const string Proxy = "marked-sidecar-proxy";

    [Fact]
    public async Task Leaf_AfterItsTokenIsDeleted_NeitherRenewsNorOpensAStream()
    {
        var (secret, accessor, _) = await acl.NewTokenAsync("""service "marked" { policy = "write" }""");
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var csr = new CertificateRequest("", key, HashAlgorithmName.SHA256).CreateSigningRequest();
        var request = new SignRequest { ProxyId = Proxy, Csr = ByteString.CopyFrom(csr) };
        var token = new Metadata { { "x-consul-token", secret } };
        using var first = GrpcTests.Dial(acl.Server);
        var signed = await new Wire.V1.Certificates.CertificatesClient(first).SignAsync(request, token);
        using var issued = X509CertificateLoader.LoadCertificate(signed.Chain[0].Span);
        using var leaf = issued.CopyWithPrivateKey(key);
        using var channel = GrpcTests.Dial(acl.Server, leaf);
        var certificates = new Wire.V1.Certificates.CertificatesClient(channel);
        Assert.NotEmpty((await certificates.SignAsync(request, token)).Chain);

        await acl.MustAsync("DELETE", $"/v1/acl/token/{accessor}");

        foreach (var headers in (Metadata[])[token, []])
        {
            var renewal = await Assert.ThrowsAsync<RpcException>(() => certificates.SignAsync(request, headers).ResponseAsync);
            using var call = new Wire.V1.Discovery.DiscoveryClient(channel).StreamDeltas(headers);
            var stream = await Assert.ThrowsAsync<RpcException>(async () =>
            {
                await call.RequestStream.WriteAsync(
                    new DeltaRequest { Node = new ProxyNode { ProxyId = Proxy }, Type = ResourceType.Listener, Subscribe = { "*" } });
                await call.ResponseStream.MoveNext(CancellationToken.None);
            });
            Assert.Equal((StatusCode.PermissionDenied, StatusCode.PermissionDenied), (renewal.StatusCode, stream.StatusCode));
        }
    }
}
