using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.Bench.Load;

/// <summary>Concurrent transfers of 4 MiB whose receivers all start to read 6 s late: both the app and its clients.</summary>
internal sealed class LateTransfers(bool isHttp2, bool isAppHttp2, TimeProvider time)
{
    public const string Host = "late.test";

    private const int Piece = 64 * 1024;
    private static readonly byte[] Body = new byte[4 * 1024 * 1024];
    private Task _reading = Task.CompletedTask;

    public bool HasClientPerTransfer { get; init; }

    /// <summary>Whether the transfers start on open connections, so that the proxy cannot pace them by delaying handshakes.</summary>
    public bool ConnectsFirst { get; init; }

    public async Task<WebApplication> StartAppAsync(int port, CancellationToken cancel)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseSockets(s => (s.Backlog, s.MaxReadBufferSize) = (4096, Piece)).ConfigureKestrel(k =>
        {
            (k.Limits.MinRequestBodyDataRate, k.Limits.MinResponseDataRate) = (null, null);
            k.Listen(IPAddress.Loopback, port, l => l.Protocols = isAppHttp2 ? HttpProtocols.Http2 : HttpProtocols.Http1);
        });
        var app = builder.Build();
        app.Run(async context =>
        {
            await (context.Request.ContentLength > 0 ? _reading : Task.CompletedTask);
            await context.Request.BodyReader.CopyToAsync(Stream.Null, context.RequestAborted);
            context.Response.ContentLength = context.Request.Path == "/large" ? Body.Length : 0;
            for (var sent = 0; sent < context.Response.ContentLength; sent += Piece)
            {
                await context.Response.Body.WriteAsync(Body.AsMemory(sent, Piece), context.RequestAborted);
            }
        });
        await app.StartAsync(cancel);
        return app;
    }

    /// <returns>The outcome of each: "complete", "broken", or the response flag.</returns>
    public async Task<string[]> RunAsync(Uri proxy, int count, bool isUpload, CancellationToken cancel)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        deadline.CancelAfter(TimeSpan.FromMinutes(10));
        var version = isHttp2 ? HttpVersion.Version20 : HttpVersion.Version11;
        var clients = Enumerable.Range(0, HasClientPerTransfer ? count : 1).Select(_ => new HttpMessageInvoker(new SocketsHttpHandler
        {
            UseProxy = false,
            ConnectCallback = async (context, connecting) =>
            {
                // Thousands of autotuned send buffers would put the whole host under TCP memory pressure (tcp_mem).
                var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true, SendBufferSize = Piece };
                await socket.ConnectAsync(context.DnsEndPoint, connecting);
                return new NetworkStream(socket, ownsSocket: true);
            },
            SslOptions = { RemoteCertificateValidationCallback = (_, _, _, _) => true },
        })).ToList();
        foreach (var client in ConnectsFirst ? clients : [])
        {
            using var first = new HttpRequestMessage(HttpMethod.Get, proxy) { Headers = { Host = Host }, Version = version };
            (await client.SendAsync(first, deadline.Token)).Dispose();
        }

        _reading = Task.Delay(TimeSpan.FromSeconds(6), time, cancel);
        var outcomes = await Task.WhenAll(Enumerable.Range(0, count).Select(i => TransferAsync(clients[i % clients.Count])));
        clients.ForEach(client => client.Dispose());
        return outcomes;

        async Task<string> TransferAsync(HttpMessageInvoker client)
        {
            var (method, path) = isUpload ? (HttpMethod.Post, "/") : (HttpMethod.Get, "/large");
            using var request = new HttpRequestMessage(method, new Uri(proxy, path))
            {
                Headers = { Host = Host },
                Content = isUpload ? new ByteArrayContent(Body) : null,
                Version = version,
                VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            };
            try
            {
                using var response = await client.SendAsync(request, deadline.Token);
                await _reading;
                await response.Content.CopyToAsync(Stream.Null, deadline.Token);
                return response.IsSuccessStatusCode ? "complete"
                    : response.Headers.TryGetValues("x-konsul-response-flags", out var flags) ? flags.First() : "broken";
            }
            catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException)
            {
                return "broken";
            }
        }
    }
}
