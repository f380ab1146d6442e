using System.Text;
using System.Text.RegularExpressions;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Http.Http2;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.Kestrel;

/// <summary>Requests of HTTP/2 that would mean something else once they are HTTP/1.1, which is what the app speaks.</summary>
public sealed class Http2RequestTests : IDisposable
{
    private readonly CertFactory _certs = new();
    private readonly RecordingApp _app = new();

    /// <summary>CVE-2026-33186 and the ways from HTTP/2 to HTTP/1.1 of CVE-2023-27491.</summary>
    [Theory]
    [InlineData("admin", "", "", "")]
    [InlineData("/a#b", "", "", "")]
    [InlineData("/ HTTP/1.1\r\nx: ", "", "", "")]
    [InlineData("/", "x", "a\r\n\r\nGET /admin HTTP/1.1", "")]
    [InlineData("/", "x", "a\nx-role: admin", "")]
    [InlineData("/", "X-Role", "admin", "")]
    [InlineData("/", ":x-role", "admin", "")]
    [InlineData("/", "connection", "x-role", "")]
    [InlineData("/", "content-length", "3, 3", "abc")]
    public async Task Request_AmbiguousInHttp1_NeverReachesTheApp(string path, string name, string value, string body)
    {
        await SendAsync(path, name, value, body, isRefused: true);

        Assert.Equal("GET /good\n", _app.Seen);
    }

    /// <summary>The request is valid until its body arrives, so it may be either served or rejected.</summary>
    [Fact]
    public async Task Body_AfterContentLengthZero_IsNotSmuggledAsARequest()
    {
        await SendAsync("/", "content-length", "0", "GET /admin HTTP/1.1\r\n\r\n", isRefused: null);

        Assert.DoesNotContain("/admin", _app.Seen, StringComparison.Ordinal);
        Assert.EndsWith("GET /good\n", _app.Seen, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("x: a\r\nx-role", "admin", "", "GET /")]
    [InlineData("x-role:", "admin", "", "GET /")]
    public async Task Field_AmbiguousInHttp1_IsDropped(string name, string value, string body, string seen)
    {
        await SendAsync("/", name, value, body, isRefused: false);

        Assert.Equal($"{seen}\n{seen}\n{seen}\nGET /good\n", SeenWithoutTheGatewaysFields());
    }

    /// <summary>Kestrel serves peers, whose proxies never send these fields. It serves the other two only without the fast path.</summary>
    [Theory]
    [InlineData("keep-alive", "5", "", "GET /")]
    [InlineData("proxy-connection", "a", "", "GET /")]
    [InlineData("upgrade", "h2c", "", "GET /")]
    [InlineData("transfer-encoding", "chunked", "5\r\nhello", "GET / | transfer-encoding: chunked | 8~5~hello~0~~")]
    public async Task Field_OfOneHop_IsDropped_ButRefusedByKestrel(string name, string value, string body, string seen)
    {
        await SendAsync("/", name, value, body, isRefused: null);

        var served = Sidecar.LongTimeouts.FastestLane == Lane.Pipeline ? "" : $"{seen}\n{seen}\n";
        Assert.Equal($"{served}GET /good\n", SeenWithoutTheGatewaysFields());
    }

    public void Dispose()
    {
        _app.Dispose();
        _certs.Dispose();
    }

    private string SeenWithoutTheGatewaysFields() => Regex.Replace(_app.Seen, @" \| x-(forwarded-(for|proto|host)|real-ip): \S+", "");

    /// <summary>As an app, a peer and an ingress client; then a good request.</summary>
    private async Task SendAsync(string path, string name, string value, string body, bool? isRefused)
    {
        await using var api = await Sidecar.ForAppAsync(_certs, "api", _app.Port, ServiceProtocol.Http);
        await using var web = await Sidecar.StartAsync(_certs, "web");
        var port = await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort));
        foreach (var to in new[] { port, api.InboundPort, await web.AddIngressAsync(usesTls: true) })
        {
            using var wire = to != port ? await Http2Wire.PeerAsync(to, _certs) : await Http2Wire.PlainAsync(port);
            byte[] head = [0x82, 0x86, 0x04, (byte)path.Length, .. Encoding.Latin1.GetBytes(path), 0x01, 1, (byte)'a', .. name.Length > 0 ? Http2Wire.Literal(name, value) : []];
            var headers = Http2Wire.Frame(Http2Wire.Headers, (byte)(Http2Wire.EndHeaders | (body.Length > 0 ? 0 : Http2Wire.EndStream)), 1, head);
            await wire.SendAsync([.. headers, .. body.Length > 0 ? Http2Wire.Frame(Http2Wire.Data, Http2Wire.EndStream, 1, Encoding.Latin1.GetBytes(body)) : []]);

            var wasRefused = await wire.IsRefusedAsync(stream: 1);
            Assert.Equal(isRefused ?? wasRefused, wasRefused);
        }

        using var client = Sidecar.Client(port);
        Assert.Equal("ok", await client.GetStringAsync("/good"));
    }
}
