using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.Tests.Http.Http1;
using Konsul.Mesh.TestKit;
using static Konsul.Mesh.Proxy.Core.Tests.Http.Http2.Http2Wire;

namespace Konsul.Mesh.Proxy.Core.Tests.Http.Http2;

/// <summary>When connections are opened and closed, and when a request is sent once more.</summary>
public sealed partial class Http2ConnectionPoolTests
{
    [Fact]
    public async Task Requests_MoreThanTheAppTakesAtOnce_UseMoreConnections()
    {
        using var all = new CountdownEvent(6);
        var areAll = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var app = Http2App.Start(
            async (wire, _) =>
            {
                var (first, _) = await wire.ReadAsync(Headers);
                var (second, _) = await wire.ReadAsync(Headers);
                if (all.Signal(2))
                {
                    areAll.SetResult();
                }

                await areAll.Task;
                await wire.SendAsync([.. Http2App.Ok(first), .. Http2App.Ok(second)]);
                await wire.EndedAsync();
            },
            0, 3, 0, 0, 0, 2);
        using var client = app.Client();

        var texts = await Task.WhenAll(Enumerable.Range(0, 6).Select(_ => TextAsync(client)));

        Assert.All(texts, text => Assert.Equal("ok", text));
        Assert.Equal(3, app.Connections);
    }

    [Fact]
    public async Task App_AcceptsNoStreams_IsNotRetriedForever()
    {
        using var app = Http2App.Start((wire, _) => wire.EndedAsync(), 0, 3, 0, 0, 0, 0);
        using var client = app.Client();

        await Assert.ThrowsAsync<HttpRequestException>(() => client.SendAsync(Get(), default));

        Assert.InRange(app.Connections, 1, 3);
    }

    [Theory]
    [InlineData("reset", false)]
    [InlineData("reset", true)]
    [InlineData("goaway", false)]
    [InlineData("goaway", true)]
    [InlineData("close", false)]
    public async Task Request_Unprocessed_MayBeRetried(string how, bool hasBody)
    {
        using var app = Http2App.Start(async (wire, number) =>
        {
            var (stream, _) = await wire.ReadAsync(Headers);
            await wire.SendAsync(Http2App.Ok(stream));
            (stream, _) = await wire.ReadAsync(Headers);
            await wire.SendAsync(
                number > 1 ? Http2App.Ok(stream)
                : how == "reset" ? Frame(Reset, 0, stream, 0, 0, 0, 7)
                : how == "goaway" ? Frame(GoAway, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0)
                : []);
            if (how != "close")
            {
                await wire.SendAsync(Http2App.Ok((await wire.ReadAsync(Headers)).Stream));
                await wire.EndedAsync();
            }
        });
        using var client = app.Client();
        Assert.Equal("ok", await TextAsync(client));

        if (!hasBody)
        {
            Assert.Equal("ok", await TextAsync(client));
            return;
        }

        using var request = new HttpRequestMessage(HttpMethod.Post, "http://app/") { Content = new StringContent("body") };
        var e = await Assert.ThrowsAsync<HttpRequestException>(() => client.SendAsync(request, default));
        Assert.NotNull(ExceptionChain.Find<UnprocessedException>(e));
    }

    [Fact]
    public async Task Request_ThatMayHaveBeenActedOn_IsNotRepeated()
    {
        using var app = Http2App.Start(async (wire, _) =>
        {
            await wire.SendAsync(Http2App.Ok((await wire.ReadAsync(Headers)).Stream));
            await wire.ReadAsync(Headers);
        });
        using var client = app.Client();
        Assert.Equal("ok", await TextAsync(client));
        using var request = new HttpRequestMessage(HttpMethod.Post, "http://app/");

        var e = await Assert.ThrowsAsync<HttpRequestException>(() => client.SendAsync(request, default));

        Assert.Null(ExceptionChain.Find<UnprocessedException>(e));
        Assert.Equal(1, app.Connections);
    }

    [Fact]
    public async Task GoAway_LetsActiveStreamsFinish()
    {
        using var app = Http2App.Start(async (wire, number) =>
        {
            var (stream, _) = await wire.ReadAsync(Headers);
            if (number == 1)
            {
                await wire.SendAsync([.. Frame(Headers, EndHeaders, stream, 0x88), .. Frame(GoAway, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0)]);
                await wire.SendAsync(Frame(Data, EndStream, stream, "ok"u8));
            }
            else
            {
                await wire.SendAsync(Http2App.Ok(stream));
            }

            await wire.EndedAsync();
        });
        using var client = app.Client();

        Assert.Equal("ok", await TextAsync(client));
        Assert.Equal("ok", await TextAsync(client));
        Assert.Equal(2, app.Connections);
    }

    [Fact]
    public async Task Connection_Idle_IsClosed()
    {
        var isClosed = new TaskCompletionSource();
        var time = new ManualTimeProvider();
        using var app = Http2App.Start(async (wire, _) =>
        {
            await wire.SendAsync(Http2App.Ok((await wire.ReadAsync(Headers)).Stream));
            await wire.EndedAsync();
            isClosed.SetResult();
        });
        using var client = app.Client(Sidecar.LongTimeouts with { LocalIdleTimeout = TimeSpan.FromSeconds(4) }, time);
        Assert.Equal("ok", await TextAsync(client));

        time.Advance(TimeSpan.FromSeconds(3));
        Assert.False(isClosed.Task.IsCompleted);
        time.Advance(TimeSpan.FromSeconds(3));

        await isClosed.Task.WaitAsync(Limit);
    }

    /// <summary>Servers on gRPC's C core answer a few of them with "too many pings", and end everything.</summary>
    [Fact]
    public async Task Stream_ThatIsSilentForMinutes_IsNotPinged()
    {
        var time = new ManualTimeProvider();
        var begun = new TaskCompletionSource();
        var seen = new List<byte>();
        using var app = Http2App.Start(async (wire, _) =>
        {
            var (first, _) = await wire.ReadAsync(Headers);
            begun.SetResult();
            var next = await wire.ReadAsync();
            for (; next.Type != Headers; next = await wire.ReadAsync())
            {
                seen.Add(next.Type);
            }

            await wire.SendAsync([.. Http2App.Ok(first), .. Http2App.Ok(next.Stream)]);
            await wire.EndedAsync();
        });
        using var client = app.Client(time: time);
        var silent = TextAsync(client);
        await begun.Task.WaitAsync(Limit);

        time.Advance(TimeSpan.FromMinutes(4));

        Assert.Equal("ok", await TextAsync(client));
        Assert.Equal("ok", await silent);
        Assert.DoesNotContain(Ping, seen);
    }

    [Fact]
    public async Task App_AcceptsButStaysSilent_TimesOut()
    {
        var time = new ManualTimeProvider();
        var begun = new TaskCompletionSource();
        using var app = RawApp.Start(async c =>
        {
            await c.ReadAsync(1);
            begun.TrySetResult();
            await c.ReadAsync(1000);
        });
        using var client = Http2App.ClientOf(app.Port, Sidecar.LongTimeouts with { TransportTime = time });
        using var post = new HttpRequestMessage(HttpMethod.Post, "http://app/") { Content = new StringContent("body") };
        var request = client.SendAsync(post, default);
        await begun.Task.WaitAsync(Limit);

        await time.FireAsync(TimeSpan.FromSeconds(20));

        await Assert.ThrowsAsync<HttpRequestException>(() => request);
    }
}
