using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.Kestrel;

/// <summary>Malicious and sloppy requests reach the app behind two sidecars in an unambiguous form, or not at all.</summary>
public sealed class RawRequestTests : IAsyncLifetime
{
    private readonly CertFactory _certs = new();
    private readonly RecordingApp _app = new();
    private Sidecar _api = null!;
    private Sidecar _web = null!;
    private int _port;

    public async ValueTask InitializeAsync()
    {
        _api = await Sidecar.ForAppAsync(_certs, "api", _app.Port, ServiceProtocol.Http);
        _web = await Sidecar.StartAsync(_certs, "web");
        _port = await _web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", _api.InboundPort));
    }

    [Theory]
    [InlineData("/a%2Fb?q=%41/../x;y", "/a%2Fb?q=%41/../x;y")]
    [InlineData("/a/../admin", "/admin")]
    [InlineData("/%61dmin", "/admin")]
    [InlineData("/a/%2e%2E/admin", "/admin")]
    [InlineData("/admin/.", "/admin/")]
    [InlineData("//admin", "//admin")]
    [InlineData("/../../x", "/x")]
    [InlineData("/caf%C3%A9", "/caf%C3%A9")]
    [InlineData("/a;v=1/b", "/a;v=1/b")]
    [InlineData("http://web/x?y", "/x?y")]
    [InlineData("http://web", "/")]
    public async Task Target_ReachesTheAppNormalized(string target, string seen)
    {
        var answer = await RawClient.RequestAsync(_port, $"GET {target} HTTP/1.1\r\nHost: web\r\n\r\n");

        Assert.StartsWith("HTTP/1.1 200 ", answer, StringComparison.Ordinal);
        Assert.Equal($"GET {seen}\n", _app.Seen);
    }

    [Theory]
    [InlineData("GET /a#b HTTP/1.1\r\nHost: web\r\n\r\n")]
    [InlineData("GET /..;/admin HTTP/1.1\r\nHost: web\r\n\r\n")]
    [InlineData("GET /a%00 HTTP/1.1\r\nHost: web\r\n\r\n")]
    [InlineData("GET /a%0d%0ab HTTP/1.1\r\nHost: web\r\n\r\n")]
    [InlineData("GET /a%zz HTTP/1.1\r\nHost: web\r\n\r\n")]
    [InlineData("GET /a\\b HTTP/1.1\r\nHost: web\r\n\r\n")]
    [InlineData("GET admin HTTP/1.1\r\nHost: web\r\n\r\n")]
    [InlineData("GET /a b HTTP/1.1\r\nHost: web\r\n\r\n")]
    [InlineData("GET http://other/ HTTP/1.1\r\nHost: web\r\n\r\n")]
    [InlineData("GET HTTP://web/admin HTTP/1.1\r\nHost: web\r\n\r\n")] // CVE-2023-35944
    [InlineData("GET / HTTP/1.1\r\n\r\n")]
    [InlineData("GET / HTTP/1.1\r\nHost: web\r\nHost: other\r\n\r\n")]
    [InlineData("GET / HTTP/1.1\r\nHost: we b\r\n\r\n")]
    [InlineData("GET / HTTP/1.1\r\nHost : web\r\n\r\n")]
    [InlineData("GET / HTTP/1.1\r\nHost: web\r\nX: a\r\n b\r\n\r\n")]
    [InlineData("GET / HTTP/1.1\r\n X: a\r\nHost: web\r\n\r\n")]
    [InlineData("GET / HTTP/1.1\r\nHost: web\r\nX: a\0b\r\n\r\n")]
    [InlineData("GET / HTTP/1.1\nHost: web\n\n")]
    [InlineData("POST / HTTP/1.1\r\nHost: web\r\nContent-Length: 5\r\nContent-Length: 6\r\n\r\nhello!")]
    [InlineData("POST / HTTP/1.1\r\nHost: web\r\nContent-Length: 5, 5\r\n\r\nhello")]
    [InlineData("POST / HTTP/1.1\r\nHost: web\r\nContent-Length: +5\r\n\r\nhello")]
    [InlineData("POST / HTTP/1.1\r\nHost: web\r\nContent-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n")]
    [InlineData("POST / HTTP/1.1\r\nHost: web\r\nTransfer-Encoding: xchunked\r\n\r\n0\r\n\r\n")]
    [InlineData("POST / HTTP/1.1\r\nHost: web\r\nTransfer-Encoding: chunked, identity\r\n\r\n0\r\n\r\n")]
    [InlineData("POST / HTTP/1.1\r\nHost: web\r\nTransfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n")]
    [InlineData("POST / HTTP/1.0\r\nHost: web\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n")]
    [InlineData("POST / HTTP/1.1\r\nHost: web\r\nTransfer-Encoding: chunked\r\n\r\n5;a=\nb\r\nhello\r\n0\r\n\r\n")]
    [InlineData("POST / HTTP/1.1\r\nHost: web\r\nTransfer-Encoding: chunked\r\n\r\n5\nhello\r\n0\r\n\r\n")]
    [InlineData("POST / HTTP/1.1\r\nHost: web\r\nTransfer-Encoding: chunked\r\n\r\n0x5\r\nhello\r\n0\r\n\r\n")]
    [InlineData("POST / HTTP/1.1\r\nHost: web\r\nTransfer-Encoding: chunked\r\n\r\n-5\r\nhello\r\n0\r\n\r\n")]
    [InlineData("POST / HTTP/1.1\r\nHost: web\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nhello\r\n0\r\n\r\n")]
    [InlineData("POST / HTTP/1.1\r\nHost: web\r\nTransfer-Encoding: chunked\r\n\r\n10000000000000005\r\nhello\r\n0\r\n\r\n")]
    public async Task Request_Ambiguous_IsRejectedBeforeTheApp(string request)
    {
        var answer = await RawClient.RequestAsync(_port, request);

        Assert.StartsWith("HTTP/1.1 4", answer, StringComparison.Ordinal);
        Assert.Equal("", _app.Seen);
    }

    [Theory]
    [InlineData("GET", "Connection: x-secret, x-third\r\nx-secret: 1\r\nx-other: 2\r\n\r\n", "x-other: 2")]
    [InlineData("GET", "Connection: x-secret, keep-alive\r\nx-secret: 1\r\n\r\n", "")]
    [InlineData("GET", "x-forwarded-client-cert: URI=spiffe://liar\r\n\r\n", "")]
    [InlineData("GET", "x_forwarded_client_cert: URI=spiffe://liar\r\nx-forwarded_client-cert: URI=spiffe://liar\r\n\r\n", "")]
    [InlineData("GET", "X-Forwarded-For: 1.2.3.4\r\nx_other: 1\r\n\r\n", "x-forwarded-for: 1.2.3.4 | x_other: 1")]
    [InlineData("GET", "Proxy-Connection: keep-alive\r\nKeep-Alive: timeout=5\r\n\r\n", "")]
    [InlineData("POST", "Content-Length: 5\r\n\r\nhello", "content-length: 5 | hello")]
    [InlineData("POST", "Transfer-Encoding: chunked\r\n\r\n5;ext=\"a\"\r\nhello\r\n0\r\n\r\n", "transfer-encoding: chunked | 5~hello~0~~")]
    [InlineData("GET", "Content-Length: 3\r\n\r\nGET", "content-length: 3 | GET")]
    public async Task Headers_HopByHopAndMeshInternal_AreNotForwarded(string method, string rest, string seen)
    {
        var answer = await RawClient.RequestAsync(_port, $"{method} / HTTP/1.1\r\nHost: web\r\n{rest}");

        Assert.StartsWith("HTTP/1.1 200 ", answer, StringComparison.Ordinal);
        Assert.Equal(seen.Length > 0 ? $"{method} / | {seen}\n" : $"{method} /\n", _app.Seen);
    }

    [Theory]
    [InlineData("/a//b", false, "", "/a/b")]
    [InlineData("/a//b", true, "", "/a//b")]
    [InlineData("/a/../b%2Fc", false, "UNESCAPE_AND_FORWARD", "/b/c")]
    [InlineData("/a/../b", true, "", "/a/../b")]
    public async Task MeshEntry_ControlsNormalization(string target, bool off, string slashes, string seen)
    {
        await _api.MustApplyAsync(s => s with
        {
            Inbound = s.Inbound! with
            {
                Normalization = new() { InsecureDisablePathNormalization = off, MergeSlashes = !off, PathWithEscapedSlashesAction = slashes },
            },
        });
        await _web.MustApplyAsync(s => s with
        {
            Outbound = [s.Outbound.Single() with { Normalization = new() { InsecureDisablePathNormalization = true } }],
        });

        await RawClient.RequestAsync(_port, $"GET {target} HTTP/1.1\r\nHost: web\r\n\r\n");

        Assert.Equal($"GET {seen}\n", _app.Seen);
    }

    public async ValueTask DisposeAsync()
    {
        await _web.DisposeAsync();
        await _api.DisposeAsync();
        _app.Dispose();
        _certs.Dispose();
    }
}
