using System.Net.Sockets;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.Tcp;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.Yarp;

/// <summary>After a 101, a TCP relay takes the connection over from the HTTP parser.</summary>
public sealed class TunnelTests : IDisposable
{
    private const string Request = "GET / HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: own\r\n\r\n";
    private const string Switch = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: own\r\n\r\n";

    private readonly CertFactory _certs = new();

    public static MatrixTheoryData<Lane, bool, int> Handovers => new([Lane.Pipeline, Lane.Fast], [true, false], [0, 5, 40_000]);

    /// <param name="early">The bytes that the client sends together with its request.</param>
    [Theory]
    [MemberData(nameof(Handovers))]
    public async Task Bytes_BeforeAndAfterTheHandover_ArriveInOrderAndAreCounted(Lane lane, bool usesKmux, int early)
    {
        await using var pair = await LanePair.StartAsync(_certs, LanePair.Options(lane) with { UseKmux = usesKmux }, EchoAsync);
        using var client = await pair.ConnectAsync();
        string[] messages = [LaneRun.Body(early), "a", "GET / HTTP/1\r\n\r\n", LaneRun.Body(100_000)];

        Assert.Equal(101, (await client.RequestAsync($"{Request}{messages[0]}."))!.Status);
        Assert.Equal(messages[0], await client.UntilAsync("."));
        foreach (var message in messages[1..])
        {
            await client.WriteAsync($"{message}.");
            Assert.Equal(message, await client.UntilAsync("."));
        }

        client.EndSending();
        await pair.EndedAsync(2);
        var total = messages.Sum(m => m.Length + 1);
        Assert.All([pair.Web, pair.Api], proxy => Assert.Equal(total, Sum(proxy, "konsul_mesh_request_body_size_bytes_sum")));
        Assert.All([pair.Web, pair.Api], proxy => Assert.Equal(total + 2, Sum(proxy, "konsul_mesh_response_body_size_bytes_sum")));

        static int Sum(Sidecar proxy, string metric) => proxy.MetricLines(metric).Sum(line => int.Parse(line.Split(' ')[^1]));
    }

    [Theory]
    [InlineData("kmux upgrade")]
    [InlineData("tls upgrade")]
    public Task Tunnel_ThatAnIntentionEnds_IsResetAtBothEnds(string kind) =>
        AssertResetAsync(kind, path => path.Api.MustApplyAsync(s => s with { Intentions = Sidecar.Policy("api", IntentionAction.Deny) }));

    [Theory]
    [InlineData("kmux upgrade", true)]
    [InlineData("kmux upgrade", false)]
    [InlineData("tls upgrade", true)]
    [InlineData("tls upgrade", false)]
    public Task Tunnel_ThatOutlastsADrain_IsResetAtBothEnds(string kind, bool drainsSource) =>
        AssertResetAsync(kind, path => (drainsSource ? path.Web : path.Api).Engine.DrainAsync(TimeSpan.Zero));

    [Fact]
    public void Activity_InEitherDirection_PostponesTheIdleTimeout()
    {
        var (time, timeout) = (new ManualTimeProvider(DateTimeOffset.UnixEpoch), TimeSpan.FromMinutes(1));
        using var activity = new TunnelActivity(timeout, time);

        time.Advance(0.9 * timeout);
        activity.AddReceived(1);
        time.Advance(0.9 * timeout);
        activity.AddSent(1);
        time.Advance(0.9 * timeout);
        Assert.False(activity.Idle.IsCancellationRequested);

        time.Advance(0.1 * timeout);
        Assert.True(activity.Idle.IsCancellationRequested);
    }

    public void Dispose() => _certs.Dispose();

    private static async Task EchoAsync(Message request, MessageStream sidecar)
    {
        await sidecar.WriteAsync(Switch);
        while (true)
        {
            await sidecar.WriteAsync($"{await sidecar.UntilAsync(".")}.");
        }
    }

    /// <summary>A FIN would tell the client that it has received everything.</summary>
    private async Task AssertResetAsync(string kind, Func<TcpPath, Task> endTunnel)
    {
        await using var path = await TcpPath.StartAsync(_certs, kind);
        var (client, server) = await path.ConnectAsync();
        await TcpPath.PassAsync(client, server, "hello");

        await endTunnel(path);

        Assert.Equal(("", SocketError.ConnectionReset), await TcpPath.ReadToEndAsync(client));
        Assert.Equal(("", SocketError.ConnectionReset), await TcpPath.ReadToEndAsync(server));
        client.Dispose();
        server.Dispose();
    }
}
