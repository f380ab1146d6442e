using System.Net;
using System.Net.Sockets;
using System.Text;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Forwarding.Tcp;
using Konsul.Mesh.Proxy.Core.Tests.Http.Http1;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.Tcp;

public sealed class LateHttpTests
{
    private const string Fields = "Host: a\r\nx-forwarded-client-cert: URI=made-up\r\n\r\n";
    private const string Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

    /// <summary>A caller that declares tcp behaves like a sidecar of an earlier release after its detection timeout.</summary>
    [Theory]
    [InlineData(ServiceProtocol.Auto, true)]
    [InlineData(ServiceProtocol.Tcp, true)]
    [InlineData(ServiceProtocol.Tcp, false)]
    public async Task Request_AfterTheDetectionTimeout_CannotForgeItsIdentity(ServiceProtocol caller, bool kmux)
    {
        using var certs = new CertFactory();
        var (seen, received) = ("", 0);
        using var app = RawApp.Start(async c =>
        {
            var buffer = new byte[4096];
            for (var text = ""; await c.Stream.ReadAsync(buffer) is > 0 and var count;)
            {
                text += Encoding.Latin1.GetString(buffer, 0, count);
                Interlocked.Increment(ref received);
                if (text.EndsWith("\r\n\r\n", StringComparison.Ordinal))
                {
                    seen = text;
                    await c.WriteAsync("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 0\r\n\r\n");
                    return;
                }
            }
        });
        var options = Sidecar.LongTimeouts with { DetectionTimeout = TimeSpan.FromMilliseconds(10), UseKmux = kmux };
        await using var api = await Sidecar.ForAppAsync(certs, "api", app.Port, options: options);
        await using var web = await Sidecar.StartAsync(certs, "web", options);
        var port = await web.AddUpstreamAsync("api", caller, ("a", api.InboundPort));

        string[][] requestLines = [["GET / HTTP/1.1\r\n"], ["G", "ET", " / HTTP/1.1\r\n"], ["\r\n", "PURGE /a HT", "TP/1.1\r\n"]];
        foreach (var pieces in requestLines)
        {
            var before = app.Connections;
            using var client = new TcpClient("127.0.0.1", port) { NoDelay = true };
            await Eventually.TrueAsync(() => app.Connections > before, () => "not relayed as TCP yet");
            foreach (var piece in pieces[..^1])
            {
                before = Volatile.Read(ref received);
                await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(piece));
                await Eventually.TrueAsync(() => Volatile.Read(ref received) > before, () => $"{piece} was not relayed");
            }

            await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(pieces[^1] + Fields));

            Assert.Equal("HTTP/1.1 200", await TcpEcho.ReadAsync(client, 12));
            Assert.StartsWith(string.Concat(pieces).TrimStart(), seen, StringComparison.Ordinal);
            Assert.Contains($"URI={certs.Id("web")}", seen, StringComparison.Ordinal);
            Assert.DoesNotContain("made-up", seen, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Preface_ThatComesLate_IsHttp2EvenIfTheServerSentSettingsFirst(bool serverFirst)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var client = new TcpClient("127.0.0.1", ((IPEndPoint)listener.LocalEndpoint).Port);
        using var downstream = await listener.AcceptTcpClientAsync();
        using var upstream = new TcpClient("127.0.0.1", ((IPEndPoint)listener.LocalEndpoint).Port);
        using var server = await listener.AcceptTcpClientAsync();
        var sniffer = new HttpSniffer(downstream.GetStream(), TimeProvider.System);
        var relay = sniffer.RelayAsync(upstream.GetStream(), new BufferBudget(), null, null).WaitAsync(Eventually.DefaultTimeout);
        if (serverFirst)
        {
            await server.GetStream().WriteAsync(new byte[] { 0, 0, 6, 4, 0, 0, 0, 0, 0, 0, 5, 0, 0, 64, 0 });
            await relay;
        }

        await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(Preface));
        await relay;

        Assert.True(sniffer.IsHttp && await sniffer.IsHttp2Async(Eventually.DefaultTimeout));
        var replayed = new byte[Preface.Length];
        await sniffer.Input.ReadExactlyAsync(replayed);
        Assert.Equal((Preface, 0, 0), (Encoding.ASCII.GetString(replayed), client.Available, server.Available));
    }

    [Theory]
    [InlineData("PURGE /a HTTP/1.1\r\n", "Http1")]
    [InlineData("\r\n\r\nGET / HTTP/1.0\n", "Http1")]
    [InlineData("get\t/  http/1.1 \r\n", "Http1")]
    [InlineData("CONNECT a:1 HTTP/1.1\r\nX-Forwarded-Client-Cert: a", "Http1")]
    [InlineData("CONNECT a:1 HTTP/1.1\r\nHost: a\r\n\r\n", "Unknown")]
    [InlineData("GET hello\r\n", "Unknown")]
    [InlineData("OPTIONS * RTSP/1.0\r\n", "Unknown")]
    [InlineData("*1\r\n$4\r\nPING\r\n", "Unknown")]
    [InlineData("\u0016\u0003\u0001", "Unknown")]
    [InlineData("ping", "")]
    [InlineData("PURGE /a HTTP/1.1\r", "")]
    [InlineData("CONNECT a:1 HTTP/1.1\r\n", "")]
    public void Classify_FirstBytes_DecidesOnlyWhenItCan(string bytes, string expected) =>
        Assert.Equal(expected, RequestLine.Classify(Encoding.Latin1.GetBytes(bytes), isFull: false).ToString());

    [Theory]
    [InlineData("", '\n', "Http1")]
    [InlineData("PURGE", ' ', "Http1")]
    [InlineData("PURGE /", 'a', "Http1")]
    [InlineData("", 'a', "Unknown")]
    [InlineData("SET key ", 'a', "Unknown")]
    public void Classify_FullBuffer_IsNotEvadedByPadding(string start, char padding, string expected) => Assert.Equal(
        expected,
        RequestLine.Classify(Encoding.Latin1.GetBytes(start.PadRight(PeekableStream.Capacity, padding)), isFull: true).ToString());
}
