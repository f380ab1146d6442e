using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Http2;
using Konsul.Mesh.Proxy.Core.Tests.Http.Http2;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.Http2;

public sealed class Http2FloodGuardTests
{
    private static readonly byte[] Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8.ToArray();
    private readonly ManualTimeProvider _time = new();

    [Theory]
    [InlineData(Http2Wire.Ping, 8, false)]
    [InlineData(Http2Wire.Settings, 0, false)]
    [InlineData(Http2Wire.Priority, 5, false)]
    [InlineData(Http2Wire.Data, 0, false)]
    [InlineData(0xFF, 3, false)]
    [InlineData(Http2Wire.Data, 1, true)]
    [InlineData(Http2Wire.Headers, 20, true)]
    [InlineData(Http2Wire.WindowUpdate, 4, true)]
    public void Accepts_ManyFrames_OnlyIfTheyAreNotEmpty(byte type, int length, bool accepted)
    {
        var guard = new Http2FloodGuard(new ProxyEngineOptions(), _time);
        var frame = Http2Wire.Frame(type, 0, 1, new byte[length]);

        Assert.True(guard.Accepts(Preface));
        for (var i = 0; i < 10_000; i++)
        {
            Assert.True(guard.Accepts(frame));
        }

        Assert.Equal(accepted, guard.Accepts(frame));
    }

    [Fact]
    public void Accepts_FramesThatComeInPieces_CountsEachOnce()
    {
        var guard = new Http2FloodGuard(new ProxyEngineOptions(), _time);
        var all = Preface.Concat(Enumerable.Repeat(Http2Wire.Frame(Http2Wire.Ping, 0, 0, new byte[8]), 10_000).SelectMany(f => f)).ToArray();

        foreach (var piece in all.Chunk(7))
        {
            Assert.True(guard.Accepts(piece));
        }

        Assert.False(guard.Accepts(Http2Wire.Frame(Http2Wire.Ping, 0, 0, new byte[8])));
    }

    [Fact]
    public void Accepts_AfterTimePasses_AllowsMoreFrames()
    {
        var guard = new Http2FloodGuard(new ProxyEngineOptions(), _time);
        var ping = Http2Wire.Frame(Http2Wire.Ping, 0, 0, new byte[8]);
        guard.Accepts(Preface);
        for (var i = 0; i < 10_000; i++)
        {
            guard.Accepts(ping);
        }

        _time.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(1000, Enumerable.Range(0, 2000).TakeWhile(_ => guard.Accepts(ping)).Count());
    }

    [Theory]
    [InlineData(0, 200)]
    [InlineData(999, 200)]
    [InlineData(2000, 10_000)]
    [InlineData(5000, 10_000)]
    public void Accepts_ResetsOfRequests_ManyOnlyOnceTheRequestsAreOld(int ageMs, int accepted)
    {
        var guard = new Http2FloodGuard(new ProxyEngineOptions { MaxEarlyResets = 200 }, _time);
        guard.Accepts(Preface);
        _time.Advance(TimeSpan.FromMilliseconds(1500));
        for (var i = 0; i < 10_001; i++)
        {
            Assert.True(guard.Accepts(Http2Wire.Frame(Http2Wire.Headers, 5, (2 * i) + 1)));
        }

        _time.Advance(TimeSpan.FromMilliseconds(ageMs));

        Assert.Equal(accepted, Enumerable.Range(0, 10_001).TakeWhile(i => guard.Accepts(Http2Wire.Frame(Http2Wire.Reset, 0, (2 * i) + 1, 0, 0, 0, 8))).Count());
    }

    [Theory]
    [InlineData(Http2Wire.Reset, 4, Http2Wire.EndStream)]
    [InlineData(Http2Wire.Ping, 8, 0)]
    public void Accepts_FramesThatResponsesHavePaidFor_WithoutLimitButNotSavedUp(byte type, int length, byte responseFlags)
    {
        var guard = new Http2FloodGuard(new() { MaxStreamsPerConnection = 50, MaxEarlyResets = 1, MaxUselessFrames = 1 }, _time);
        var (frame, response) = (Http2Wire.Frame(type, 0, 1, new byte[length]), Http2Wire.Frame(Http2Wire.Data, responseFlags, 1, 0));
        guard.Accepts(Preface);
        for (var i = 0; i < 1000; i++)
        {
            guard.OnSending(response);
            Assert.True(guard.Accepts(frame));
        }

        guard.OnSending([.. Enumerable.Repeat(response, 1000).SelectMany(bytes => bytes)]);

        Assert.Equal(101, Enumerable.Range(0, 1000).TakeWhile(_ => guard.Accepts(frame)).Count());
    }
}
