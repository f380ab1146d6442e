using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Http.Http2;
using Konsul.Mesh.TestKit;
using static Konsul.Mesh.Proxy.Core.Tests.Http.Http2.Http2Wire;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.Http2;

/// <summary>A client that reads late gets its whole response, as it does without the mesh.</summary>
public class LateReaderTests
{
    /// <summary>More than the client's receive buffer takes, and less than the proxy's send buffer.</summary>
    private const int Length = 400_000;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Drain_WhileTheResponseIsInTheSendBuffer_WaitsForTheClient(bool isIngress)
    {
        await using var pair = await Http2Pair.StartAsync(isIngress, Lane.Fast);
        using var client = await RequestAsync(pair);

        var drained = pair.Web.Engine.DrainAsync(TimeSpan.FromHours(1));

        // Time for the drain to close the connection too early.
        await Record.ExceptionAsync(() => drained.WaitAsync(TimeSpan.FromSeconds(2.5)));
        await client.SendAsync(Frame(WindowUpdate, 0, 0, 0, 0, 0, 1));

        Assert.Equal(Length, await ReadBodyAsync(client));
        client.Dispose();
        await drained.WaitAsync(Eventually.DefaultTimeout);
    }

    [Fact]
    public async Task Ingress_ClientPausesBeyondThePeersAckTimeout_IsNotReset()
    {
        var options = Sidecar.LongTimeouts with { PeerAckTimeout = TimeSpan.FromSeconds(1) };
        await using var pair = await Http2Pair.StartAsync(isIngress: true, Lane.Fast, options);
        using var client = await RequestAsync(pair);

        await Task.Delay(2500);

        Assert.Equal(Length, await ReadBodyAsync(client));
    }

    private static async Task<Http2Wire> RequestAsync(Http2Pair pair)
    {
        // Windows of 16 MiB, as browsers have.
        var client = await pair.ConnectAsync(0, 4, 1, 0, 0, 0);
        await client.SendAsync([.. Frame(WindowUpdate, 0, 0, 1, 0, 0, 0), .. Frame(Headers, EndHeaders | EndStream, 1, Get)]);
        var (app, _) = await pair.AcceptAsync();
        await app.WriteAsync($"HTTP/1.1 200 OK\r\nContent-Length: {Length}\r\n\r\n{new string('x', Length)}");
        return client;
    }

    private static async Task<int> ReadBodyAsync(Http2Wire client)
    {
        var count = 0;
        while (count < Length)
            count += (await client.ReadAsync(Data)).Payload.Length;
        return count;
    }
}
