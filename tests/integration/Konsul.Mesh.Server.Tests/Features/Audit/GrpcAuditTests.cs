using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Audit;

public sealed class GrpcAuditTests(AuditServer audit) : IClassFixture<AuditServer>
{
    private const string Proxy = "web-sidecar-proxy";

    private readonly string _trace = AuditServer.NewTrace();

    private Metadata Anonymous => new() { { "traceparent", AuditServer.TraceParent(_trace) } };

    private Metadata Root => [.. Anonymous, new("x-consul-token", AuditServer.Root)];

    [Fact]
    public async Task Sign_RecordsTheSerialNumber_AndItsHolderIsKnownByIdentity()
    {
        await RegisterAsync();
        using var channel = GrpcTests.Dial(audit.Server);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var csr = ByteString.CopyFrom(new CertificateRequest("", key, HashAlgorithmName.SHA256).CreateSigningRequest());

        var signed = await new Certificates.CertificatesClient(channel).SignAsync(new SignRequest { ProxyId = Proxy, Csr = csr }, Root);

        using var leaf = X509CertificateLoader.LoadCertificate(signed.Chain[0].Span);
        var line = await audit.ResultAsync(_trace);
        Assert.Equal(("/konsul.mesh.v1.Certificates/Sign", "success"), (line["path"], line["result"]));
        var serial = string.Join(':', leaf.SerialNumber.ToLowerInvariant().Chunk(2).Select(c => new string(c)));
        Assert.Equal([$"instance:{Proxy}", "service:web", $"certificate:{serial}"], line.Resources);

        using var withKey = leaf.CopyWithPrivateKey(key);
        using var handler = new SocketsHttpHandler { UseProxy = false };
        handler.SslOptions.RemoteCertificateValidationCallback = (_, _, _, _) => true;
        handler.SslOptions.LocalCertificateSelectionCallback = (_, _, _, _, _) => withKey;
        using var client = new HttpClient(handler);
        var trace = AuditServer.NewTrace();
        client.DefaultRequestHeaders.Add("traceparent", AuditServer.TraceParent(trace));
        (await client.DeleteAsync(new Uri($"https://localhost:{audit.Server.Server.GrpcPort}/v1/kv/a"))).Dispose();
        Assert.Equal($"spiffe://{signed.TrustDomain}/ns/default/dc/dc1/svc/web", (await audit.ResultAsync(trace))["actor.identity"]);
    }

    [Fact]
    public async Task Leaf_OverHttp_IsRecorded() => Assert.Matches(
        "^certificate:[0-9a-f:]+ service:api$",
        string.Join(' ', (await audit.RecordOfAsync("GET", "/v1/agent/connect/ca/leaf/api")).Resources.Order(StringComparer.Ordinal)));

    [Theory]
    [InlineData("Certificates/Sign")]
    [InlineData("Discovery/StreamDeltas")]
    [InlineData("Traffic/Report")]
    public async Task Call_WithoutAToken_IsRecordedAsDenied(string method)
    {
        await RegisterAsync();
        using var channel = GrpcTests.Dial(audit.Server);
        var node = new ProxyNode { ProxyId = Proxy };

        await Assert.ThrowsAsync<RpcException>(() => method switch
        {
            "Certificates/Sign" =>
                new Certificates.CertificatesClient(channel).SignAsync(new SignRequest { ProxyId = Proxy }, Anonymous).ResponseAsync,
            "Traffic/Report" =>
                ExchangeAsync(new Wire.V1.Traffic.TrafficClient(channel).Report(Anonymous), new ProxyReport { Node = node }),
            _ => ExchangeAsync(new Wire.V1.Discovery.DiscoveryClient(channel).StreamDeltas(Anonymous), new DeltaRequest { Node = node }),
        });

        var line = await audit.ResultAsync(_trace);
        Assert.Equal(
            ($"/konsul.mesh.v1.{method}", "denied", "write service:web"), (line["path"], line["result"], line["missing_permission"]));
    }

    [Fact]
    public async Task Etcd_PutAndRange_RecordsThePutOnly()
    {
        using var channel = DialEtcd();

        foreach (var name in new[] { "Range", "Put" })
            await channel.CreateCallInvoker().AsyncUnaryCall(Etcd(MethodType.Unary, "KV", name), null, new(Root), FirstField("e/1"u8));

        var line = await audit.ResultAsync(_trace);
        Assert.Equal(("/etcdserverpb.KV/Put", "success", "True"), (line["path"], line["result"], line["changed"]));
        Assert.Equal(["key:e/1"], line.Resources);
    }

    [Fact]
    public async Task Etcd_DeniedWatch_IsRecordedWhileItsStreamIsOpen()
    {
        using var channel = DialEtcd();
        using var call = channel.CreateCallInvoker()
            .AsyncDuplexStreamingCall(Etcd(MethodType.DuplexStreaming, "Watch", "Watch"), null, new(Anonymous));

        await call.RequestStream.WriteAsync(FirstField(FirstField("e/2"u8)));

        var line = await audit.ResultAsync(_trace);
        Assert.Equal(("denied", "read key:e/2"), (line["result"], line["missing_permission"]));
    }

    private static async Task ExchangeAsync<TRequest, TResponse>(AsyncDuplexStreamingCall<TRequest, TResponse> call, TRequest first)
    {
        using (call)
        {
            await call.RequestStream.WriteAsync(first);
            await call.ResponseStream.MoveNext(CancellationToken.None);
        }
    }

    /// <summary>etcd's generated types are internal to the server. A key is field 1 of its requests, and so is create_request.</summary>
    private static byte[] FirstField(ReadOnlySpan<byte> value) => [0x0A, (byte)value.Length, .. value];

    private static Method<byte[], byte[]> Etcd(MethodType type, string service, string name)
    {
        var bytes = Marshallers.Create<byte[]>(b => b, b => b);
        return new(type, $"etcdserverpb.{service}", name, bytes, bytes);
    }

    private GrpcChannel DialEtcd() => GrpcChannel.ForAddress(
        $"http://127.0.0.1:{audit.Server.Server.EtcdPort}",
        new GrpcChannelOptions { HttpHandler = new SocketsHttpHandler { UseProxy = false }, DisposeHttpClient = true });

    private Task<Reply> RegisterAsync() =>
        audit.MustAsync("PUT", "/v1/agent/service/register", """{"Name":"web","Port":8080,"Connect":{"SidecarService":{}}}""");
}
