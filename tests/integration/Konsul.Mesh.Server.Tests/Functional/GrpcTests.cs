using System.Globalization;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Functional;

public sealed class GrpcTests
{
    private const string Pair = """{"Name":"web","Port":8080,"Connect":{"SidecarService":{}}}""";
    private const string Management = "c0ffee";

    [Fact]
    public async Task Sign_RegisteredProxy_GetsTheIdOfItsService()
    {
        await using var server = await TestServer.StartAsync();
        await server.MustPutAsync("/v1/agent/service/register", Pair);
        using var channel = Dial(server);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);

        var signed = await new Wire.V1.Certificates.CertificatesClient(channel).SignAsync(Request(key, "web-sidecar-proxy"));
        var bundle = await new Wire.V1.Certificates.CertificatesClient(channel).GetTrustBundleAsync(new TrustBundleRequest());

        using var leaf = X509CertificateLoader.LoadCertificate(signed.Chain[0].Span);
        var verdict = SvidVerifier.For(new Model.Identity.TrustBundle(TrustDomain.Parse(bundle.TrustDomain), [bundle.Roots[0].Memory]))
            .Verify(leaf, null, DateTimeOffset.UtcNow, SvidUsage.Client);
        Assert.True(verdict.Accepted, verdict.Reason);
        Assert.Equal($"spiffe://{bundle.TrustDomain}/ns/default/dc/dc1/svc/web", verdict.Id!.ToString());
        Assert.Equal(signed.Roots, bundle.Roots);
    }

    [Theory]
    [InlineData("unknown", StatusCode.NotFound)]
    [InlineData("", StatusCode.InvalidArgument)]
    [InlineData("web", StatusCode.InvalidArgument)]
    public async Task Sign_NotAProxy_IsRefused(string proxyId, StatusCode status)
    {
        await using var server = await TestServer.StartAsync();
        await server.MustPutAsync("/v1/agent/service/register", Pair);
        using var channel = Dial(server);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);

        var refusal = await Assert.ThrowsAsync<RpcException>(async () => await new Wire.V1.Certificates.CertificatesClient(channel).SignAsync(Request(key, proxyId)));

        Assert.Equal(status, refusal.StatusCode);
    }

    [Fact]
    public async Task Sign_GarbageRequest_IsInvalidAndCounted()
    {
        await using var server = await TestServer.StartAsync();
        await server.MustPutAsync("/v1/agent/service/register", Pair);
        using var channel = Dial(server);

        var refusal = await Assert.ThrowsAsync<RpcException>(async () => await new Wire.V1.Certificates.CertificatesClient(channel).SignAsync(
            new SignRequest { ProxyId = "web-sidecar-proxy", Csr = ByteString.CopyFromUtf8("garbage") }));

        Assert.Equal(StatusCode.InvalidArgument, refusal.StatusCode);
        Assert.Contains("konsul_ca_rejected_total{reason=\"Malformed\"} 1", (await server.GetAsync("/metrics")).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Sign_MoreThanTheLimit_IsExhausted()
    {
        await using var server = await TestServer.StartAsync(new TestKit.ManualTimeProvider(), change: s => s with { Ca = s.Ca with { CsrMaxPerSecond = 1 } });
        await server.MustPutAsync("/v1/agent/service/register", Pair);
        using var channel = Dial(server);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var client = new Wire.V1.Certificates.CertificatesClient(channel);

        var calls = Enumerable.Range(0, 20).Select(_ => client.SignAsync(Request(key, "web-sidecar-proxy")).ResponseAsync).ToList();
        await Task.WhenAll(calls).ContinueWith(_ => { }, TaskScheduler.Default);

        Assert.Contains(calls, c => c.Exception?.InnerException is RpcException { StatusCode: StatusCode.ResourceExhausted });
        Assert.Contains(calls, c => c.IsCompletedSuccessfully);
    }

    [Fact]
    public async Task Sign_AclsOn_WantsATokenEvenWithAnOwnLeaf()
    {
        await using var server = await TestServer.StartAsync(change: s => s with { ManagementToken = Management });
        foreach (var name in (string[])["web", "api"])
        {
            var put = await server.SendAsync("PUT", "/v1/agent/service/register", Pair.Replace("web", name, StringComparison.Ordinal), ("X-Consul-Token", Management));
            Assert.Equal(200, (int)put.Status);
        }

        using var anonymous = Dial(server);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var refused = await Assert.ThrowsAsync<RpcException>(async () => await new Wire.V1.Certificates.CertificatesClient(anonymous).SignAsync(Request(key, "web-sidecar-proxy")));
        Assert.Equal(StatusCode.PermissionDenied, refused.StatusCode);

        var signed = await new Wire.V1.Certificates.CertificatesClient(anonymous).SignAsync(Request(key, "web-sidecar-proxy"), new Metadata { { "x-consul-token", Management } });
        using var leaf = X509CertificateLoader.LoadCertificate(signed.Chain[0].Span);
        using var withLeaf = Dial(server, leaf.CopyWithPrivateKey(key));

        var own = await Assert.ThrowsAsync<RpcException>(
            async () => await new Wire.V1.Certificates.CertificatesClient(withLeaf).SignAsync(Request(key, "web-sidecar-proxy")));
        Assert.Equal(StatusCode.PermissionDenied, own.StatusCode);
        var other = await Assert.ThrowsAsync<RpcException>(async () => await new Wire.V1.Certificates.CertificatesClient(withLeaf).SignAsync(Request(key, "api-sidecar-proxy")));
        Assert.Equal(StatusCode.PermissionDenied, other.StatusCode);
    }

    [Fact]
    public async Task Sign_IngressGateway_IsNamedByTheHostsOfItsEntry()
    {
        await using var server = await TestServer.StartAsync();
        await server.MustPutAsync("/v1/agent/service/register", """{"Name":"way-in","Kind":"ingress-gateway"}""");
        await server.MustPutAsync("/v1/config", """{"Kind":"service-defaults","Name":"shop","Protocol":"http"}""");
        await server.MustPutAsync("/v1/config", """
            {"Kind":"ingress-gateway","Name":"way-in","TLS":{"Enabled":true},
             "Listeners":[{"Port":443,"Protocol":"http","Services":[{"Name":"shop","Hosts":["shop.example.com"]}]}]}
            """);
        using var channel = Dial(server);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);

        var signed = await new Wire.V1.Certificates.CertificatesClient(channel).SignAsync(Request(key, "way-in"));

        using var leaf = X509CertificateLoader.LoadCertificate(signed.Chain[0].Span);
        Assert.True(leaf.MatchesHostname("shop.example.com") && leaf.MatchesHostname("shop.ingress.konsul"));
    }

    [Fact]
    public async Task Sign_TerminatingGateway_IsLimitedToLinkedServicesThatItsTokenMayWrite()
    {
        await using var server = await TestServer.StartAsync(change: s => s with { ManagementToken = Management });
        (string, string) token = ("X-Consul-Token", Management);
        await server.SendAsync("PUT", "/v1/agent/service/register", """{"Name":"way-out","Kind":"terminating-gateway","Port":8443}""", token);
        await server.SendAsync("PUT", "/v1/config", """{"Kind":"terminating-gateway","Name":"way-out","Services":[{"Name":"billing"}]}""", token);
        using var channel = Dial(server);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var client = new Wire.V1.Certificates.CertificatesClient(channel);
        var metadata = new Metadata { { "x-consul-token", Management } };

        var signed = await client.SignAsync(For("billing"), metadata);
        var other = await Assert.ThrowsAsync<RpcException>(async () => await client.SignAsync(For("payroll"), metadata));
        var anonymous = await Assert.ThrowsAsync<RpcException>(async () => await client.SignAsync(For("billing")));

        using var leaf = X509CertificateLoader.LoadCertificate(signed.Chain[0].Span);
        Assert.EndsWith("/svc/billing", SvidVerifier.For(new(TrustDomain.Parse(signed.TrustDomain), [signed.Roots[0].Memory]))
            .Verify(leaf, null, DateTimeOffset.UtcNow, SvidUsage.Server).Id!.ToString(), StringComparison.Ordinal);
        Assert.Equal((StatusCode.PermissionDenied, StatusCode.PermissionDenied), (other.StatusCode, anonymous.StatusCode));

        SignRequest For(string service)
        {
            var request = Request(key, "way-out");
            request.Service = service;
            return request;
        }
    }

    [Fact]
    public async Task StreamDeltas_AclsOn_WithoutProofIsDenied()
    {
        await using var server = await TestServer.StartAsync(change: s => s with { ManagementToken = Management });
        await server.SendAsync("PUT", "/v1/agent/service/register", Pair, ("X-Consul-Token", Management));
        using var channel = Dial(server);
        using var call = new Wire.V1.Discovery.DiscoveryClient(channel).StreamDeltas();

        // The refusal may be there before the first request has been written.
        var refused = await Assert.ThrowsAsync<RpcException>(async () =>
        {
            await call.RequestStream.WriteAsync(new DeltaRequest { Node = new ProxyNode { ProxyId = "web-sidecar-proxy" }, Type = ResourceType.Listener });
            await call.ResponseStream.MoveNext(CancellationToken.None);
        });

        Assert.Equal(StatusCode.PermissionDenied, refused.StatusCode);
    }

    [Theory]
    [InlineData(null)]
    [InlineData(Management)]
    public async Task StreamDeltas_RegisteredProxy_GetsItsListenerAndIsListed(string? token)
    {
        await using var server = await TestServer.StartAsync(change: s => s with { ManagementToken = token });
        (string, string)[] headers = token is null ? [] : [("Authorization", $"bearer {token}")];
        await server.SendAsync("PUT", "/v1/agent/service/register", Pair, headers);
        using var channel = Dial(server);
        var metadata = new Metadata();
        if (token is not null)
            metadata.Add("x-consul-token", token);
        using var call = new Wire.V1.Discovery.DiscoveryClient(channel).StreamDeltas(metadata);
        await call.RequestStream.WriteAsync(new DeltaRequest { Node = new ProxyNode { ProxyId = "web-sidecar-proxy" }, Type = ResourceType.Listener, Subscribe = { "*" } });

        Assert.True(await call.ResponseStream.MoveNext(CancellationToken.None));

        Assert.Contains(call.ResponseStream.Current.Resources, r => r.Name == "inbound");
        var proxies = await server.SendAsync("GET", "/v1/mesh/proxies", null, headers);
        Assert.Equal(("web-sidecar-proxy", "web"), (proxies.Json[0].GetProperty("ProxyID").GetString(), proxies.Json[0].GetProperty("Service").GetString()));
        var one = await server.SendAsync("GET", "/v1/mesh/proxies?proxy=web-sidecar-proxy", null, headers);
        var listeners = one.Json[0].GetProperty("Resources").EnumerateArray().Single(t => t.GetProperty("Type").GetString() == "listener");
        Assert.Equal(
            call.ResponseStream.Current.Resources.Select(r => (r.Name, r.Version)).Order(),
            listeners.GetProperty("Versions").EnumerateObject().Select(v => (v.Name, v.Value.GetString()!)).Order());
        Assert.Empty((await server.SendAsync("GET", "/v1/mesh/proxies?proxy=web", null, headers)).Json.EnumerateArray());
        Assert.Empty((await server.SendAsync("GET", "/v1/mesh/proxies?ns=prod", null, headers)).Json.EnumerateArray());
        Assert.Single((await server.SendAsync("GET", "/v1/mesh/proxies?ns=*", null, headers)).Json.EnumerateArray());
    }

    [Fact]
    public async Task Handshake_ClientCertificateOfAnotherCa_IsRefused()
    {
        await using var server = await TestServer.StartAsync();
        var stranger = new TestKit.CertFactory();
        using var foreign = stranger.Leaf(stranger.Id("web"));
        using var channel = Dial(server, foreign);

        var refused = await Assert.ThrowsAsync<RpcException>(
            async () => await new Wire.V1.Certificates.CertificatesClient(channel).GetTrustBundleAsync(new TrustBundleRequest()));

        // In TLS 1.3 the client has begun HTTP/2 by then. Its status depends on whether it sees the close in a read or in a write.
        Assert.Contains(refused.StatusCode, new[] { StatusCode.Unavailable, StatusCode.Internal });
        Assert.IsType<HttpRequestException>(refused.Status.DebugException);
    }

    /// <summary>As after the servers were rebuilt from a snapshot that is older than a root rotation.</summary>
    [Fact]
    public async Task Sign_ProxyWithALeafOfAnUnknownRoot_RenewsIt_ThoughTheLeafProvesNothing()
    {
        await using var server = await TestServer.StartAsync(change: s => s with { ManagementToken = Management });
        await server.SendAsync("PUT", "/v1/agent/service/register", Pair, ("X-Consul-Token", Management));
        using var lostCa = await LostCaOfAsync(server);
        using var leaf = lostCa.Leaf(lostCa.Id("web"));
        using var channel = Dial(server, leaf);
        using var http = new HttpClient(Handler(leaf)) { BaseAddress = Address(server) };
        http.DefaultRequestHeaders.Add("X-Consul-Token", Management);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var (client, request) = (new Wire.V1.Certificates.CertificatesClient(channel), Request(key, "web-sidecar-proxy"));

        var signed = await client.SignAsync(request, new Metadata { { "x-consul-token", Management } });
        var withoutToken = await Assert.ThrowsAsync<RpcException>(async () => await client.SignAsync(request));
        using var delivery = await http.GetAsync(new Uri(Contracts.Routes.SecretRoutes.Deliver.Path, UriKind.Relative));

        Assert.NotEmpty(signed.Chain);
        Assert.Equal(StatusCode.PermissionDenied, withoutToken.StatusCode);
        Assert.Equal(System.Net.HttpStatusCode.Forbidden, delivery.StatusCode);
        Assert.Contains("requires a service's mesh certificate", await delivery.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Handshake_ServerLeafOfAnUnknownRoot_IsRefused()
    {
        await using var server = await TestServer.StartAsync();
        using var lostCa = await LostCaOfAsync(server);
        using var leaf = lostCa.Leaf(SpiffeId.ForServer(lostCa.TrustDomain, "dc2"));
        using var http = new HttpClient(Handler(leaf)) { BaseAddress = Address(server) };

        await Assert.ThrowsAsync<HttpRequestException>(() => http.GetAsync(new Uri("/v1/status/leader", UriKind.Relative)));
    }

    [Fact]
    public async Task HttpApi_OverTheGrpcPort_IsTheSame()
    {
        await using var server = await TestServer.StartAsync();
        using var client = new HttpClient(Handler(null)) { BaseAddress = Address(server) };
        using var request = new HttpRequestMessage(HttpMethod.Put, "/v1/kv/over%2Fh2") { Version = new Version(2, 0), VersionPolicy = HttpVersionPolicy.RequestVersionExact, Content = new StringContent("v") };

        using var response = await client.SendAsync(request);

        Assert.Equal(("true", new Version(2, 0)), (await response.Content.ReadAsStringAsync(), response.Version));
        Assert.Equal("v", (await server.GetAsync("/v1/kv/over/h2?raw")).Text);
    }

    [Fact]
    public async Task Handshake_AfterTwoThirdsOfALife_ShowsANewCertificateWithoutRestart()
    {
        var time = new TestKit.ManualTimeProvider();
        await using var server = await TestServer.StartAsync(time, change: s => s with { Ca = s.Ca with { LeafTtl = TimeSpan.FromMinutes(10) } });
        var first = await PresentedAsync(server);
        Assert.Equal(first, await PresentedAsync(server));

        time.Advance(TimeSpan.FromMinutes(7));

        Assert.NotEqual(first, await PresentedAsync(server));
    }

    [Fact]
    public async Task Sign_WithAnExpiredLeaf_WorksWithATokenOnly()
    {
        const string Token = AclServer.Root;
        await using var server = await TestServer.StartAsync(
            change: s => s with { ManagementToken = Token, Ca = s.Ca with { LeafTtl = TimeSpan.FromSeconds(2) } });
        await server.MustPutAsync($"/v1/agent/service/register?token={Token}", """{"Name":"web","Port":1,"Connect":{"SidecarService":{"Checks":[]}}}""");
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var issued = X509CertificateLoader.LoadCertificate((await SignAsync(null, Token)).Chain[0].Span);
        using var leaf = issued.CopyWithPrivateKey(key);
        await TestKit.Eventually.HoldsAsync("the leaf expires", () => Task.FromResult(DateTime.Now > leaf.NotAfter.AddSeconds(1)));

        Assert.NotEmpty((await SignAsync(leaf, Token)).Chain);
        Assert.Equal(StatusCode.PermissionDenied, (await Assert.ThrowsAsync<RpcException>(() => SignAsync(leaf, ""))).StatusCode);

        async Task<SignResponse> SignAsync(X509Certificate2? certificate, string token)
        {
            using var channel = Dial(server, certificate);
            return await new Wire.V1.Certificates.CertificatesClient(channel)
                .SignAsync(Request(key, "web-sidecar-proxy"), new Metadata { { "x-consul-token", token } });
        }
    }

    private static async Task<string> PresentedAsync(TestServer server)
    {
        using var client = new System.Net.Sockets.TcpClient();
        await client.ConnectAsync(System.Net.IPAddress.Loopback, server.Server.GrpcPort);
        await using var tls = new SslStream(client.GetStream(), leaveInnerStreamOpen: false, (_, _, _, _) => true);
        await tls.AuthenticateAsClientAsync("localhost");
        Assert.Equal(System.Security.Authentication.SslProtocols.Tls13, tls.SslProtocol);
        return ((X509Certificate2)tls.RemoteCertificate!).SerialNumber;
    }

    private static SignRequest Request(ECDsa key, string proxyId)
    {
        var csr = new CertificateRequest("", key, HashAlgorithmName.SHA256).CreateSigningRequest();
        return new SignRequest { ProxyId = proxyId, Csr = ByteString.CopyFrom(csr) };
    }

    private static Uri Address(TestServer server) => new(string.Create(CultureInfo.InvariantCulture, $"https://localhost:{server.Server.GrpcPort}"));

    internal static GrpcChannel Dial(TestServer server, X509Certificate2? certificate = null) =>
        GrpcChannel.ForAddress(Address(server).ToString(), new GrpcChannelOptions { HttpHandler = Handler(certificate), DisposeHttpClient = true });

    internal static SocketsHttpHandler Handler(X509Certificate2? certificate)
    {
        var handler = new SocketsHttpHandler { UseProxy = false };
        handler.SslOptions = new SslClientAuthenticationOptions { RemoteCertificateValidationCallback = (_, _, _, _) => true };
        if (certificate is not null)
            handler.SslOptions.LocalCertificateSelectionCallback = (_, _, _, _, _) => certificate;
        return handler;
    }

    /// <summary>A CA of the server's trust domain whose root it does not have.</summary>
    private static async Task<TestKit.CertFactory> LostCaOfAsync(TestServer server)
    {
        var domain = (await server.GetAsync("/v1/connect/ca/roots")).Json.GetProperty("TrustDomain").GetString()!;
        return new TestKit.CertFactory(clusterId: Guid.Parse(domain.Split('.')[0]));
    }
}
