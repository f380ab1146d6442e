using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Tests.Http.Http1;

/// <summary>When a connection is given up, and when a request is sent once more.</summary>
public sealed partial class Http1ConnectionPoolTests
{
    [Fact]
    public async Task IdleConnection_ThatTheAppClosed_IsNotUsed()
    {
        using var app = RawApp.Responding(Ok, close: true);
        using var client = Client(app);

        for (var i = 0; i < 50; i++)
        {
            Assert.Equal("ok", await GetAsync(client));
        }
    }

    [Fact]
    public async Task Get_OnAReusedConnectionThatBreaksBeforeTheAnswer_IsSentOnceMore()
    {
        using var app = RawApp.Start(async c =>
        {
            await c.ReadHeadAsync();
            await c.WriteAsync(Ok);
            await c.ReadHeadAsync();
        });
        using var client = Client(app);

        for (var i = 0; i < 10; i++)
        {
            Assert.Equal("ok", await GetAsync(client));
        }

        Assert.Equal(10, app.Connections);
    }

    [Theory]
    [InlineData("POST", null)]
    [InlineData("PUT", "body")]
    public async Task Request_ThatMayHaveBeenActedOn_IsNotRepeated(string method, string? body)
    {
        var requests = 0;
        using var app = RawApp.Start(async c =>
        {
            await c.ReadHeadAsync();
            await c.WriteAsync(Ok);
            await c.ReadHeadAsync();
            Interlocked.Increment(ref requests);
        });
        using var client = Client(app);
        await GetAsync(client);
        using var request = new HttpRequestMessage(new HttpMethod(method), "http://app/") { Content = body is null ? null : new StringContent(body) };

        await Assert.ThrowsAsync<HttpRequestException>(() => client.SendAsync(request, default));

        Assert.Equal((1, 1), (requests, app.Connections));
    }

    /// <summary>The kernel may report the close only after the request is sent, which then counts as possibly processed.</summary>
    [Fact]
    public Task Connection_AppClosedBeforeTheRequest_ReportsUnprocessed() =>
        Eventually.HoldsAsync("the request is known to be unseen", () => IsUnseenAsync("closes"));

    [Theory]
    [InlineData("reads, then closes")]
    [InlineData("is sent to, then closes")]
    [InlineData("reads, then resets")]
    public async Task Connection_AppMayHaveReadTheRequest_DoesNotReportUnprocessed(string app) => Assert.False(await IsUnseenAsync(app));

    [Fact]
    public async Task Post_AfterASecondOfIdleness_TakesANewConnection()
    {
        var time = new ManualTimeProvider();
        using var app = RawApp.Responding(Ok);
        using var client = Client(app, time: time);

        await PostAsync(client);
        await PostAsync(client);
        Assert.Equal(1, app.Connections);
        time.Advance(TimeSpan.FromSeconds(1.5));
        await GetAsync(client);
        Assert.Equal(1, app.Connections);
        time.Advance(TimeSpan.FromSeconds(1.5));
        await PostAsync(client);

        Assert.Equal(2, app.Connections);
    }

    [Fact]
    public async Task Sweep_RunsOnlyWhileAConnectionIsIdle()
    {
        var time = new ManualTimeProvider();
        using var app = RawApp.Responding(Ok);
        using var client = Client(app, time: time);
        Assert.Equal(0, time.ArmedTimers);

        for (var connections = 1; connections <= 2; connections++)
        {
            await GetAsync(client);
            await time.ArmedAsync(TimeSpan.FromSeconds(1));
            Assert.Equal(1, time.ArmedTimers);
            time.Advance(TimeSpan.FromHours(1));
            Assert.Equal((connections, 0), (app.Connections, time.ArmedTimers));
        }
    }

    [Fact]
    public async Task Get_OnAFreshConnectionThatBreaks_IsNotRepeated()
    {
        using var app = RawApp.Start(c => c.ReadHeadAsync());
        using var client = Client(app);

        await Assert.ThrowsAsync<HttpRequestException>(() => GetAsync(client));

        Assert.Equal(1, app.Connections);
    }

    [Fact]
    public async Task Cancellation_WhileTheAppIsSilent_EndsTheConnectionAtOnce()
    {
        using var gone = new CancellationTokenSource();
        using var app = RawApp.Start(async c =>
        {
            await c.ReadHeadAsync();
            await gone.CancelAsync();
            await c.ReadToEndAsync();
        });
        using var client = Client(app);
        using var request = new HttpRequestMessage(HttpMethod.Get, "http://app/");

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => client.SendAsync(request, gone.Token));

        await app.AConnectionEnded;
    }

    [Fact]
    public async Task Cancellation_WithinTheBody_EndsTheConnectionAtOnce()
    {
        using var gone = new CancellationTokenSource();
        using var app = RawApp.Start(async c =>
        {
            await c.ReadHeadAsync();
            await c.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\n12345");
            await c.ReadToEndAsync();
        });
        using var client = Client(app);
        using var request = new HttpRequestMessage(HttpMethod.Get, "http://app/");
        using var response = await client.SendAsync(request, gone.Token);
        await using var body = await response.Content.ReadAsStreamAsync();
        await body.ReadExactlyAsync(new byte[5]);

        var reading = body.ReadAsync(new byte[5]).AsTask();
        await gone.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => reading);
        await app.AConnectionEnded;
    }

    [Fact]
    public async Task Response_Abandoned_EndsTheConnection()
    {
        using var app = RawApp.Start(async c =>
        {
            await c.ReadHeadAsync();
            await c.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\n12345");
            await c.ReadToEndAsync();
        });
        using var client = Client(app);
        using var request = new HttpRequestMessage(HttpMethod.Get, "http://app/");

        (await client.SendAsync(request, default)).Dispose();

        await app.AConnectionEnded;
    }

    private static async Task<bool> IsUnseenAsync(string app)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(listener.LocalEndpoint);
        using var other = await listener.AcceptSocketAsync();
        var connection = new Http1Connection(SocketStream.Wrap(socket, new BufferBudget()), 1000, new BlockPool()) { IsReused = true };
        connection.BeginRequest(onlyOnce: true);
        if (app == "closes")
        {
            other.Close();
        }

        await connection.SendAsync("POST / HTTP/1.1\r\n\r\n"u8.ToArray());
        if (app.StartsWith("reads", StringComparison.Ordinal))
        {
            await other.ReceiveAsync(new byte[100]);
        }

        if (app.EndsWith("resets", StringComparison.Ordinal))
        {
            other.LingerState = new LingerOption(true, 0);
        }

        other.Close();

        var unprocessed = connection.IsUnprocessed;
        connection.Close();
        return unprocessed;
    }
}
