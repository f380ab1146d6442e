using System.Net;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Proxy.Core.Tests.Http.Http2;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Tests.Inbound;

/// <summary>Service defaults that apply between a sidecar and its app.</summary>
public sealed class InboundSettingsTests : IAsyncLifetime
{
    private readonly CertFactory _certs = new();
    private FakeApp _app = null!;
    private Sidecar _api = null!;

    public async ValueTask InitializeAsync()
    {
        _app = await FakeApp.StartAsync(async c =>
        {
            if (c.Request.Path == "/hang")
            {
                await Task.Delay(Timeout.Infinite, c.RequestAborted).ContinueWith(_ => { }, TaskScheduler.Default);
            }

            await c.Response.WriteAsync($"{c.Request.Path} {c.Request.Headers["x-forwarded-client-cert"]}");
        });
        _api = await Sidecar.ForAppAsync(_certs, "api", _app.Port);
    }

    public async ValueTask DisposeAsync()
    {
        await _api.DisposeAsync();
        await _app.DisposeAsync();
        _certs.Dispose();
    }

    [Theory]
    [InlineData("/health", "200", "/health ")]
    [InlineData("/a/../health", "200", "/health ")]
    [InlineData("/health/x", "404", "path is not exposed")]
    [InlineData("/", "404", "path is not exposed")]
    public async Task ExposedPath_IsAnsweredWithoutACertificate_AndNoOther(string path, string status, string text)
    {
        var port = FreePorts.Next();
        await _api.MustApplyAsync(s => s with
        {
            Inbound = s.Inbound! with { Exposed = [new ExposePath { ListenerPort = port, Path = "/health", LocalPathPort = _app.Port }] },
        });

        var answer = await RawClient.RequestAsync(
            port, $"GET {path} HTTP/1.1\r\nHost: a\r\nConnection: close\r\nx-forwarded-client-cert: forged\r\n\r\n");

        Assert.StartsWith($"HTTP/1.1 {status} ", answer, StringComparison.Ordinal);
        Assert.Contains(text, answer, StringComparison.Ordinal);
        Assert.DoesNotContain("forged", answer, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/aliveness-test/%2F", "/aliveness-test/%2f", "200")]
    [InlineData("/%7Eops/health", "/%7Eops/health", "200")]
    [InlineData("/santé", "/sant%C3%A9", "200")]
    [InlineData("/a%2Fb", "/a/b", "404")]
    [InlineData("/a/b", "/a%2Fb", "404")]
    public async Task ExposedPath_WithAnEscape_MatchesItsEquivalentSpellings(string exposed, string target, string status)
    {
        var port = FreePorts.Next();
        var path = new ExposePath { ListenerPort = port, Path = exposed, LocalPathPort = _app.Port };
        await _api.MustApplyAsync(s => s with { Inbound = s.Inbound! with { Exposed = [path] } });

        var answer = await RawClient.RequestAsync(port, $"GET {target} HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n");

        Assert.StartsWith($"HTTP/1.1 {status} ", answer, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ExposedPort_InUse_DoesNotAffectOtherListeners()
    {
        using var other = new System.Net.Sockets.TcpListener(IPAddress.Loopback, 0);
        other.Start();
        var port = ((IPEndPoint)other.LocalEndpoint).Port;

        await _api.MustApplyAsync(s => s with { Inbound = s.Inbound! with { Exposed = [new ExposePath { ListenerPort = port, Path = "/health", LocalPathPort = _app.Port }] } });

        Assert.DoesNotContain(_api.Engine.Describe().Listeners, l => l.Port == port);
    }

    [Fact]
    public async Task Request_PastTheLocalRequestTimeout_Gets504()
    {
        await _api.MustApplyAsync(s => s with { Inbound = s.Inbound! with { RequestTimeout = TimeSpan.FromMilliseconds(300) } });
        await using var web = await Sidecar.StartAsync(_certs, "web");
        using var client = Sidecar.Client(await web.AddUpstreamAsync("api", Konsul.Mesh.Model.Catalog.ServiceProtocol.Http, ("a", _api.InboundPort)));

        using var late = await client.GetAsync("/hang");

        Assert.Equal(HttpStatusCode.GatewayTimeout, late.StatusCode);
        Assert.Contains("request to the app timed out (UT)", await late.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Connections_OverTheInboundLimit_AreClosed()
    {
        await _api.MustApplyAsync(s => s with { Inbound = s.Inbound! with { MaxConnections = 1 } });
        using var first = await Http2Wire.PeerAsync(_api.InboundPort, _certs);

        await Assert.ThrowsAnyAsync<Exception>(() => Http2Wire.PeerAsync(_api.InboundPort, _certs));
    }
}
