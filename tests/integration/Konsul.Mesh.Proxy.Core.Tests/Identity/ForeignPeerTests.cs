using System.Net.Sockets;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Proxy.Core.Tests.Http.Http1;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;

namespace Konsul.Mesh.Proxy.Core.Tests.Identity;

/// <summary>Peers whose ALPN says nothing about the bytes that follow, such as <c>consul connect proxy</c>.</summary>
public sealed class ForeignPeerTests
{
    private readonly CertFactory _certs = new();

    [Theory]
    [InlineData(ServiceProtocol.Tcp, "")]
    [InlineData(ServiceProtocol.Tcp, "h2")]
    [InlineData(ServiceProtocol.Auto, "")]
    [InlineData(ServiceProtocol.Auto, "h2")]
    public async Task Client_SendingRawBytes_IsRelayedUntilDenied(ServiceProtocol protocol, string alpn)
    {
        using var app = TcpEcho.Start("220 hello\n");
        var options = Sidecar.LongTimeouts with { DetectionTimeout = TimeSpan.FromMilliseconds(10) };
        await using var mail = await Sidecar.ForAppAsync(_certs, "mail", app.Port, protocol, options);
        await using var tls = await TlsPeer.ConnectAsync(mail.InboundPort, _certs.Identity("web"), alpn);
        using var reader = new StreamReader(tls);
        using var deadline = new CancellationTokenSource(Eventually.DefaultTimeout);

        Assert.Equal("220 hello", await reader.ReadLineAsync(deadline.Token));
        await tls.WriteAsync("EHLO me\n"u8.ToArray());
        Assert.Equal("EHLO me", await reader.ReadLineAsync(deadline.Token));

        await mail.MustApplyAsync(s => s with { Intentions = Sidecar.Policy("mail", IntentionAction.Deny) });
        var error = await Record.ExceptionAsync(async () => Assert.Null(await reader.ReadLineAsync(deadline.Token)));
        Assert.True(error is null or IOException, error?.ToString());
    }

    [Theory]
    [InlineData(ServiceProtocol.Auto, "")]
    [InlineData(ServiceProtocol.Auto, "h2")]
    [InlineData(ServiceProtocol.Auto, "konsul-tcp/1")]
    [InlineData(ServiceProtocol.Http, "")]
    [InlineData(ServiceProtocol.Http, "h2")]
    public async Task Client_SendingHttp1_CannotForgeItsIdentity(ServiceProtocol protocol, string alpn)
    {
        using var app = new RecordingApp();
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port, protocol);
        await using var tls = await TlsPeer.ConnectAsync(api.InboundPort, _certs.Identity("web"), alpn);
        using var reader = new StreamReader(tls);

        await tls.WriteAsync("GET / HTTP/1.1\r\nHost: a\r\nx-forwarded-client-cert: URI=made-up\r\n\r\n"u8.ToArray());

        Assert.Equal("HTTP/1.1 200 OK", await reader.ReadLineAsync().WaitAsync(Eventually.DefaultTimeout));
        Assert.DoesNotContain("made-up", app.Seen, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Server_SelectingNoProtocol_CarriesTcp(bool kmux)
    {
        using var app = TcpEcho.Start();
        using var db = new TlsPeer(_certs.Identity("db"), app.Port, selectsHttp2: true);
        await using var web = await Sidecar.StartAsync(_certs, "web", Sidecar.LongTimeouts with { UseKmux = kmux });
        var port = await web.AddUpstreamAsync("db", ServiceProtocol.Tcp, ("a", db.Port));

        for (var i = 0; i < 2; i++)
        {
            using var client = new TcpClient("127.0.0.1", port);
            Assert.Equal("ping", await TcpEcho.RoundTripAsync(client, "ping"));
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Server_RelayingToAnUndeclaredHttp1App_GetsHttp1(bool selectsHttp2)
    {
        using var app = RawApp.Responding("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok", close: false);
        using var api = new TlsPeer(_certs.Identity("api"), app.Port, selectsHttp2);
        await using var web = await Sidecar.StartAsync(_certs, "web", Sidecar.LongTimeouts with { UseKmux = true });
        using var client = Sidecar.Client(await web.AddUpstreamAsync("api", ServiceProtocol.Auto, ("a", api.Port)));

        Assert.All(await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => client.GetStringAsync("/"))), body => Assert.Equal("ok", body));
    }
}
