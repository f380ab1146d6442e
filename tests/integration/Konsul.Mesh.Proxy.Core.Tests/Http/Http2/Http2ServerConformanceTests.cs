using Konsul.Mesh.Http.Frames;
using static Konsul.Mesh.Proxy.Core.Tests.Http.Http2.Http2Wire;
using static Konsul.Mesh.Proxy.Core.Tests.Http.Http2.ServerRig;

namespace Konsul.Mesh.Proxy.Core.Tests.Http.Http2;

/// <summary>How the server answers valid and invalid frames and requests (RFC 9113).</summary>
public sealed class Http2ServerConformanceTests
{
    private const string Line = ":method=POST|:scheme=http|:path=/|:authority=a";
    private static readonly byte[] Open = Request(1, endStream: false);
    private static readonly byte[] Ended = Request(1, endStream: true);
    private static readonly byte[] Cancel = Frame(Reset, 0, 1, Number(8));

    private static readonly Dictionary<string, (byte[] Frames, string Expected)> Cases = new()
    {
        ["unknown frame, flags and setting"] = ([.. Frame(0x42, 0xFF, 9, 1), .. Frame(Settings, 0x10, 0, 0, 99, 0, 0, 0, 1)], ""),
        ["priority on an idle stream"] = ([.. Frame(Priority, 0, 9, 0, 0, 0, 0, 1), .. Ended], ""),
        ["ping acknowledgement"] = (Frame(Ping, 1, 0, new byte[8]), ""),
        ["frames after the client's end"] = ([.. Ended, .. Frame(WindowUpdate, 0, 1, Number(1)), .. Cancel, .. Cancel], ""),
        ["oversized frame"] = ([.. Open, 0, 0x40, 1, Data, 0, 0, 0, 0, 1], "GoAway 1 FrameSize"),
        ["data on stream 0"] = (Frame(Data, 0, 0, 1), "GoAway 0 Protocol"),
        ["data on an idle stream"] = (Frame(Data, 0, 1, 1), "GoAway 0 Protocol"),
        ["data after the end"] = ([.. Ended, .. Frame(Data, 0, 1, 1)], "GoAway 1 StreamClosed"),
        ["data after the client's reset"] = ([.. Open, .. Cancel, .. Frame(Data, 0, 1, 1)], "GoAway 1 StreamClosed"),
        ["too much padding"] = ([.. Open, .. Frame(Data, 8, 1, 2, 0)], "GoAway 1 Protocol"),
        ["headers on stream 0"] = (Request(0, true), "GoAway 0 Protocol"),
        ["headers on an even stream"] = (Request(2, true), "GoAway 0 Protocol"),
        ["headers on a lower stream"] = ([.. Request(5, true), .. Request(3, true)], "GoAway 5 Protocol"),
        ["headers after the end"] = ([.. Ended, .. Ended], "GoAway 1 StreamClosed"),
        ["headers that depend on themselves"] = (Frame(Headers, 0x24, 1, [0, 0, 0, 1, 0, .. Get]), "GoAway 0 Protocol"),
        ["invalid HPACK"] = (Frame(Headers, EndHeaders, 1, 0x80), "GoAway 0 Compression"),
        ["interrupted block"] = ([.. Frame(Headers, 0, 1, Get), .. Frame(0x42, 0, 1)], "GoAway 0 Protocol"),
        ["continuation on another stream"] = ([.. Frame(Headers, 0, 1, Get), .. Frame(Continuation, 4, 3)], "GoAway 0 Protocol"),
        ["continuation without headers"] = ([.. Open, .. Frame(Continuation, EndHeaders, 1)], "GoAway 1 Protocol"),
        ["endless continuation"] = ([.. Frame(Headers, 0, 1), .. Times(300, _ => Frame(Continuation, 0, 1))], "GoAway 0 EnhanceYourCalm"),
        ["HPACK bomb"] = (Frame(Headers, 4, 1, [0x7A, 100, .. new byte[100], .. Times(100, _ => [0xBE])]), "GoAway 0 EnhanceYourCalm"),
        ["priority on stream 0"] = (Frame(Priority, 0, 0, 0, 0, 0, 1, 0), "GoAway 0 Protocol"),
        ["short priority"] = (Frame(Priority, 0, 1, 0, 0, 0, 0), "GoAway 0 FrameSize"),
        ["priority that depends on itself"] = (Frame(Priority, 0, 1, 0, 0, 0, 1, 0), "GoAway 0 Protocol"),
        ["reset of an idle stream"] = (Cancel, "GoAway 0 Protocol"),
        ["long reset"] = ([.. Open, .. Frame(Reset, 0, 1, new byte[5])], "GoAway 1 FrameSize"),
        ["settings on a stream"] = (Frame(Settings, 0, 1), "GoAway 0 Protocol"),
        ["short settings"] = (Frame(Settings, 0, 0, 0, 3, 0), "GoAway 0 FrameSize"),
        ["settings acknowledgement with a payload"] = (Frame(Settings, 1, 0, new byte[6]), "GoAway 0 FrameSize"),
        ["invalid ENABLE_PUSH"] = (Frame(Settings, 0, 0, [0, 2, .. Number(2)]), "GoAway 0 Protocol"),
        ["large INITIAL_WINDOW_SIZE"] = (Frame(Settings, 0, 0, [0, 4, .. Number(int.MinValue)]), "GoAway 0 FlowControl"),
        ["small MAX_FRAME_SIZE"] = (Frame(Settings, 0, 0, [0, 5, .. Number(16383)]), "GoAway 0 Protocol"),
        ["large MAX_FRAME_SIZE"] = (Frame(Settings, 0, 0, [0, 5, .. Number(1 << 24)]), "GoAway 0 Protocol"),
        ["push"] = ([.. Open, .. Frame(5, EndHeaders, 1, [.. Number(2), .. Get])], "GoAway 1 Protocol"),
        ["ping on a stream"] = (Frame(Ping, 0, 1, new byte[8]), "GoAway 0 Protocol"),
        ["short ping"] = (Frame(Ping, 0, 0, new byte[6]), "GoAway 0 FrameSize"),
        ["goaway on a stream"] = (Frame(GoAway, 0, 1, new byte[8]), "GoAway 0 Protocol"),
        ["window update on an idle stream"] = (Frame(WindowUpdate, 0, 1, Number(1)), "GoAway 0 Protocol"),
        ["short window update"] = (Frame(WindowUpdate, 0, 0, 0, 0, 1), "GoAway 0 FrameSize"),
        ["connection increment of 0"] = (Frame(WindowUpdate, 0, 0, Number(0)), "GoAway 0 Protocol"),
        ["connection window overflow"] = (Frame(WindowUpdate, 0, 0, Number(int.MaxValue)), "GoAway 0 FlowControl"),
        ["stream increment of 0"] = ([.. Open, .. Frame(WindowUpdate, 0, 1, Number(0))], "Reset 1 Protocol"),
        ["stream window overflow"] = ([.. Open, .. Frame(WindowUpdate, 0, 1, Number(int.MaxValue))], "Reset 1 FlowControl"),
        ["more data than the window"] = ([.. Open, .. Times(16, _ => Frame(Data, 0, 1, new byte[16384])), .. Frame(Data, 0, 1, 1)],
            "GoAway 1 FlowControl"),
        ["too many streams"] = (Times(101, i => Request((2 * i) + 1, true)), "Reset 201 RefusedStream"),
        ["body above its length"] = ([.. Request(1, false, Line + "|content-length=1"), .. Frame(Data, 0, 1, 1, 2)], "Reset 1 Protocol"),
        ["body below its length"] = ([.. Request(1, false, Line + "|content-length=2"), .. Frame(Data, 1, 1, 1)], "Reset 1 Protocol"),
        ["early trailers"] = ([.. Request(1, false, Line + "|content-length=2"), .. Request(1, true, "a=b")], "Reset 1 Protocol"),
        ["trailers that do not end"] = ([.. Open, .. Request(1, false, "a=b")], "Reset 1 Protocol"),
        ["trailers with a pseudo-header"] = ([.. Open, .. Request(1, true, ":path=/")], "Reset 1 Protocol"),
        ["trailers with a line end"] = ([.. Open, .. Request(1, true, "a=b\r\n\r\nGET /")], "Reset 1 Protocol"),
        ["too many trailers"] = ([.. Open, .. Request(1, true, string.Join('|', Enumerable.Repeat("a=b", 21)))], "Reset 1 Protocol"),
        ["frames after the server's reset"] = ([.. Request(1, false, "a=b"), .. Frame(Data, 0, 1, 1), .. Request(1, true, "a=b")],
            "Reset 1 Protocol"),
    };

    public static TheoryData<string> CaseNames => [.. Cases.Keys];

    [Theory]
    [MemberData(nameof(CaseNames))]
    public async Task Frames_GetTheSpecifiedAnswer(string name)
    {
        using var rig = new ServerRig();

        Assert.Equal(Cases[name].Expected, await rig.ExchangeAsync(Cases[name].Frames));
    }

    [Theory]
    [InlineData("GET / HTTP/1.1\r\n")]
    [InlineData("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\u0042\0\0\0\0\0")]
    public async Task Preface_Invalid_EndsTheConnection(string preface)
    {
        using var rig = new ServerRig(preface: System.Text.Encoding.ASCII.GetBytes(preface));

        Assert.Equal("GoAway 0 Protocol", await rig.ReadToCloseAsync());
        await rig.Running.WaitAsync(Limit);
    }

    [Fact]
    public async Task Settings_AnnounceTheLimitsAndExtendedConnect()
    {
        using var rig = new ServerRig();

        var (frame, payload) = (await rig.ReadAsync())!.Value;

        Assert.Equal(FrameType.Settings, frame.Type);
        Assert.Equal([0, 3, .. Number(100), 0, 4, .. Number(256 * 1024), 0, 6, .. Number(4096), 0, 8, .. Number(1)], payload);
    }

    [Theory]
    [InlineData(":scheme=http|:path=/")]
    [InlineData(":method=GET|:path=/")]
    [InlineData(":method=GET|:scheme=http")]
    [InlineData(":method=GET|:scheme=http|:path=")]
    [InlineData(":method=GET|:scheme=http|:path=*")]
    [InlineData(":method=GET|:scheme=http|:path=http://b/")]
    [InlineData(":method=GET|:scheme=http|:path=/ HTTP/1.1")]
    [InlineData(":method=GET|:scheme=http|:path=/a\tb")]
    [InlineData(":method=GET|:scheme=http://b/?|:path=/")]
    [InlineData(":method=GET /admin|:scheme=http|:path=/")]
    [InlineData(":method=GET|:scheme=http|:path=/|:authority=user@a")]
    [InlineData(":method=GET|:scheme=http|:path=/|:authority=a:")]
    [InlineData(":method=GET|:scheme=http|:path=/|:authority=:80")]
    [InlineData(":method=GET|:scheme=http|:path=/|:authority=[::1")]
    [InlineData(":method=GET|:scheme=http|:path=/|host=a b")]
    [InlineData(":method=GET|:scheme=http|:path=/|host=a|host=b")]
    [InlineData(":method=GET|:scheme=http|a=b|:path=/")]
    [InlineData(":method=CONNECT")]
    [InlineData(":method=CONNECT|:authority=a:1|:path=/")]
    [InlineData(":method=CONNECT|:protocol=websocket|:authority=a:1")]
    [InlineData(Line + "|:protocol=websocket")]
    [InlineData(Line + "|:path=/")]
    [InlineData(Line + "|:status=200")]
    [InlineData(Line + "|:x=1")]
    [InlineData(Line + "|=1")]
    [InlineData(Line + "|X-A=1")]
    [InlineData(Line + "|a=b\rc")]
    [InlineData(Line + "|a=b\nc")]
    [InlineData(Line + "|a=b\0")]
    [InlineData(Line + "|connection=close")]
    [InlineData(Line + "|te=trailers, gzip")]
    [InlineData(Line + "|content-length=1")]
    [InlineData(Line + "|content-length=+0")]
    [InlineData(Line + "|content-length=0\0")]
    [InlineData(Line + "|content-length=0|content-length=0")]
    [InlineData(Line + "|content-length=18446744073709551616")]
    public async Task Request_Malformed_IsResetAndNeverDelivered(string fields)
    {
        using var rig = new ServerRig();

        Assert.Equal("Reset 1 Protocol", await rig.ExchangeAsync([.. Request(1, true, fields), .. Request(3, true)]));
        Assert.Equal(3, (await rig.AcceptAsync()).Id);
    }

    [Fact]
    public async Task Request_WithAMalformedFieldFromTheDynamicTable_IsReset()
    {
        using var rig = new ServerRig();

        var answer = await rig.ExchangeAsync(
            [.. Frame(Headers, 5, 1, [.. Get, 0x40, .. Literal("a", "b\r\nc: d")[1..]]), .. Frame(Headers, 5, 3, [.. Get, 0xBE])]);

        Assert.Equal(("Reset 1 Protocol|Reset 3 Protocol", 0), (answer, rig.Waiting));
    }

    [Theory]
    [InlineData(Line + "|te=trailers|a= b\t|c=|content-length=0", "POST / HTTP/1.1|host: a|te: trailers|a: b|c: |content-length: 0||")]
    [InlineData(Line + "|cookie=a=1|x=\u00e9|cookie=|cookie=b=2", "POST / HTTP/1.1|host: a|x: \u00e9|cookie: a=1; b=2||")]
    [InlineData(Line + "|host=b|transfer-encoding=chunked|upgrade=h2c|a b=c|a:=c|a\r\nb=c", "POST / HTTP/1.1|host: a||")]
    [InlineData(":path=/\u00e9?|:scheme=HTTPS|:method=Own|host=[::1]:80", "Own /\u00e9? HTTP/1.1|host: [::1]:80||", "HTTPS")]
    [InlineData(":method=OPTIONS|:scheme=https|:path=*", "OPTIONS * HTTP/1.1|host: ||", "https")]
    [InlineData(":method=CONNECT|:authority=a.example:443", "CONNECT a.example:443 HTTP/1.1|host: a.example:443||")]
    [InlineData(":method=CONNECT|:protocol=websocket|:scheme=http|:path=/", "CONNECT / HTTP/1.1|host: ||", "http", "websocket")]
    public async Task Request_Valid_IsDeliveredAsText(string fields, string head, string scheme = "http", string? protocol = null)
    {
        using var rig = new ServerRig();

        using var stream = await rig.OpenAsync(1, endStream: true, fields);

        Assert.Equal((head, scheme, protocol, false), (Show(stream.Head), stream.Scheme, stream.Protocol, stream.HasBody));
    }

    [Theory]
    [InlineData(600, 0, 0, "414")]
    [InlineData(1, 1, 5000, "431")]
    [InlineData(1, 18, 1, "431")]
    public async Task Request_AboveALimit_IsAnsweredByTheConnection(int pathLength, int fields, int valueLength, string status)
    {
        using var rig = new ServerRig();
        var head = $":method=GET|:scheme=http|:path={new string('/', pathLength)}"
            + string.Concat(Enumerable.Repeat($"|a={new string('b', valueLength)}", fields));

        var answer = await rig.ExchangeAsync([.. Request(1, false, head), .. Frame(Data, 0, 1, 1), .. Request(3, true)]);

        Assert.Equal($"Headers 1 :status: {status}, content-length: 0, date: Tue, 01 Jan 2030 00:00:00 GMT end|Reset 1 None", answer);
        Assert.Equal(3, (await rig.AcceptAsync()).Id);
    }

    internal static byte[] Times(int count, Func<int, byte[]> frames) => [.. Enumerable.Range(0, count).SelectMany(frames)];
}
