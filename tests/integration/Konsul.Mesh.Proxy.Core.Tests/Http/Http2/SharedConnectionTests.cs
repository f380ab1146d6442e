using System.Collections.Concurrent;
using System.IO.Pipelines;
using Konsul.Mesh.Http.Http2;
using Konsul.Mesh.TestKit;

using static Konsul.Mesh.Proxy.Core.Tests.Http.Http2.Http2Wire;
using static Konsul.Mesh.Proxy.Core.Tests.Http.Http2.ServerRig;

namespace Konsul.Mesh.Proxy.Core.Tests.Http.Http2;

/// <summary>A connection to an app carries many clients' calls, and none of them may cost the others theirs.</summary>
public sealed class SharedConnectionTests
{
    private const int Window = 256 * 1024;
    private const int Reserve = Window / 8;
    private readonly ManualTimeProvider _time = new();

    [Fact]
    public async Task CanceledCalls_AreSpreadOverConnections_BelowNettysLimit()
    {
        var resets = new ConcurrentDictionary<int, int>();
        using var app = Http2App.Start(async (wire, number) =>
        {
            while (true)
            {
                var (type, stream, _) = await wire.ReadAsync();
                await wire.SendAsync(type == Headers ? Frame(Headers, EndHeaders, stream, 0x88) : []);
                resets.AddOrUpdate(number, 0, (_, count) => count + (type == Reset ? 1 : 0));
            }
        });
        using var client = app.Client();

        foreach (var count in (int[])[90, 300, 300])
        {
            var calls = Enumerable.Range(0, count).Select(_ => client.SendAsync(new(HttpMethod.Get, "http://app/"), default));
            Array.ForEach(await Task.WhenAll(calls), response => response.Dispose());
        }

        await Eventually.TrueAsync(() => resets.Values.Sum() == 690, () => $"{resets.Values.Sum()} resets");
        Assert.Equal(200, resets.Values.Max());
    }

    /// <summary>Like Kestrel, the app returns no connection credit for an upload that it does not read.</summary>
    [Fact]
    public async Task Upload_ThatTakesTheConnectionWindow_BlocksNoOtherCall()
    {
        var received = new ConcurrentDictionary<(int Connection, int Stream), int>();
        var reset = new TaskCompletionSource<int>();
        using var app = Http2App.Start(ServeAsync, [0, 4, .. Number(Window)]);
        using var client = app.Client(time: _time);
        var messages = new Pipe();
        using var bystander = await PostAsync(new StreamContent(messages.Reader.AsStream()));
        using var stalled = await PostAsync(new ByteArrayContent(new byte[4 * Window]));
        await ReceivedAsync((1, 3), Window - Reserve);

        using var later = await PostAsync(new ByteArrayContent(new byte[10]));
        await ReceivedAsync((2, 1), 10);
        for (var sent = 1024; sent <= Reserve; sent += 1024)
        {
            await messages.Writer.WriteAsync(new byte[1024]);
            await ReceivedAsync((1, 1), sent);
        }

        await messages.Writer.WriteAsync(new byte[1024]);
        await _time.AdvanceUntilAsync("a reset", Http2ClientConnection.StallTimeout / 10, () => reset.Task.IsCompleted);
        Assert.Equal(3, await reset.Task);
        await ReceivedAsync((1, 1), Reserve + 1024);

        Task<HttpResponseMessage> PostAsync(HttpContent body) =>
            client.SendAsync(new HttpRequestMessage(HttpMethod.Post, "http://app/") { Content = body }, default);

        Task ReceivedAsync((int, int) stream, int bytes) =>
            Eventually.TrueAsync(() => received.GetValueOrDefault(stream) == bytes, () => string.Join(' ', received));

        async Task ServeAsync(Http2Wire wire, int number)
        {
            await wire.SendAsync(Frame(WindowUpdate, 0, 0, Number(Window - 65_535)));
            while (true)
            {
                var (type, stream, payload) = await wire.ReadAsync();
                received.AddOrUpdate((number, stream), 0, (_, count) => count + (type == Data ? payload.Length : 0));
                await wire.SendAsync(type == Headers ? Frame(Headers, EndHeaders, stream, 0x88) : []);
                if (type == Reset && reset.TrySetResult(stream))
                {
                    await wire.SendAsync(Frame(WindowUpdate, 0, 0, Number(received[(number, stream)])));
                }
            }
        }
    }
}
