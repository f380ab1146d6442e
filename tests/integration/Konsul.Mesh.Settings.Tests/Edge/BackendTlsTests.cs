using Konsul.Mesh.Settings.Tests.Harness;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.Settings.Tests.Edge;

public sealed class BackendTlsTests(Apps apps) : EdgeMesh(apps)
{
    private const string Trusted = "CACertificates: $ca";
    private const string ToSecure = "Splits: [{Service: secure, Weight: 100}]";

    public static MatrixTheoryData<bool, (string, int)> Validations => new([false, true],
    [
        ($"Hostname: app.test, {Trusted}", 200),
        ($"Hostname: other.test, {Trusted}", 503),
        ("Hostname: app.test", 503),
        ($"Hostname: other.test, {Trusted}, SubjectAltNames: [x.test, 'spiffe://t/app']", 200),
        ($"Hostname: other.test, {Trusted}, SubjectAltNames: [*.test]", 200),
        ($"Hostname: app.test, {Trusted}, SubjectAltNames: [x.test, 'spiffe://t/ap']", 503),
    ]);

    [Theory]
    [MemberData(nameof(Validations))]
    public async Task Backend_GetsRequestsOnlyIfItsCertificateIsValid(bool hasSidecar, (string Tls, int Status) expected)
    {
        await using var app = await ServeAsync(hasSidecar, $"TLS: {{{expected.Tls}}}");

        Assert.Equal(expected.Status, await StatusAsync());
    }

    [Theory]
    [InlineData(false, "", "", "HTTP/1.1")]
    [InlineData(true, "", "", "HTTP/1.1")]
    [InlineData(true, "", OnGeneralPath, "HTTP/1.1")]
    [InlineData(false, "Http2: true", "", "HTTP/2")]
    [InlineData(true, "Http2: true", "", "HTTP/2")]
    [InlineData(true, "Http2: true", OnGeneralPath, "HTTP/2")]
    public async Task Backend_SeesHttps_AndTheClientsHost(bool hasSidecar, string backend, string route, string protocol)
    {
        await using var app = await ServeAsync(hasSidecar, $"TLS: {{Hostname: app.test, {Trusted}}}, {backend}", route);

        foreach (var isHttp2 in (bool[])[false, true, false])
        {
            using var response = await SendAsync("/", new StringContent(new string('a', 200_000)), isHttp2);
            Assert.Equal($"{protocol} https shop.test 200000", await response.Content.ReadAsStringAsync());
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData(OnGeneralPath)]
    public async Task Backend_ThatSpeaksPlaintext_GetsNeitherARequestNorACopy(string route)
    {
        var tls = Route($"Backends: [{{TLS: {{Hostname: app.test, {Trusted}}}}}]");
        await StartAsync(Route($"Rules: [{{{ToPlain}, Route: {{Mirror.Service: plain, {route}}}}}], {Plain}") + tls);

        Assert.Equal(503, await StatusAsync("/", "Authorization: secret"));

        await MetricReachesAsync("konsul_proxy_mirrored_failed_total{cluster=\"plain.default.dc1\"} 1");
        Assert.False(WasPlainCalled);
    }

    [Fact]
    public async Task Backend_WhoseResolverLeadsElsewhere_StillGetsNoPlaintext()
    {
        var tls = Route($"Backends: [{{}}, {{Service: secure, TLS: {{Hostname: app.test, {Trusted}}}}}]");
        var route = Route($"Rules: [{{{ToSecure}, Precedence: 1}}, {{{ToPlain}}}], {Plain}");
        await StartAsync("service-resolver secure Redirect.Service: plain;" + route + tls);

        Assert.Equal((503, false), (await StatusAsync(), WasPlainCalled));
    }

    [Fact]
    public async Task Backend_WithASidecar_StillNeedsAnIntention()
    {
        await using var app = await ServeAsync(hasSidecar: true, $"TLS: {{Hostname: app.test, {Trusted}}}");
        Assert.Equal(200, await StatusAsync());

        Mesh.Write(new EntryText("service-intentions secure Sources: [{Name: web, Action: deny}]", text => text));
        await Mesh.PushAsync();

        await Eventually.HoldsAsync("the open connection is closed", async () => await StatusAsync() != 200);
    }

    private async Task<FakeApp> ServeAsync(bool hasSidecar, string backend, string route = "")
    {
        var leaf = Apps.Credentials.Certs.Leaf(new LeafShape { Subject = "CN=app", DnsNames = ["app.test"], Uris = ["spiffe://t/app"] });
        var app = await FakeApp.StartAsync(DescribeAsync, HttpProtocols.Http1AndHttp2, certificate: leaf);
        var addresses = hasSidecar ? "" : $"Addresses: ['127.0.0.1:{app.Port}']";
        await StartAsync(
            "service-defaults secure Protocol: tcp;"
            + Route($"Rules: [{{{ToSecure}, Route: {{{route}}}}}], Backends: [{{Service: secure, {addresses}, {backend}}}]"));
        if (hasSidecar)
        {
            Mesh.Add("secure", "secure", app.Port);
            await Mesh.PushAsync();
        }

        return app;

        static async Task DescribeAsync(HttpContext context)
        {
            var request = context.Request;
            using var body = new StreamReader(request.Body);
            await context.Response.WriteAsync($"{request.Protocol} {request.Scheme} {request.Host} {(await body.ReadToEndAsync()).Length}");
        }
    }
}
