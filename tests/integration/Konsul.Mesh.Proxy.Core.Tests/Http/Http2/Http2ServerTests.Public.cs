using Konsul.Mesh.Http.Http2;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;
using static Konsul.Mesh.Proxy.Core.Tests.Http.Http2.Http2ServerConformanceTests;
using static Konsul.Mesh.Proxy.Core.Tests.Http.Http2.Http2Wire;
using static Konsul.Mesh.Proxy.Core.Tests.Http.Http2.ServerRig;

namespace Konsul.Mesh.Proxy.Core.Tests.Http.Http2;

/// <summary>The memory that an untrusted client can hold.</summary>
public sealed partial class Http2ServerTests
{
    private static readonly Http2ServerOptions Public = Defaults with { IsPublic = true };

    [Fact]
    public async Task SmallWindow_UnderAMemoryLimit_IsEnforcedOnceAcknowledged()
    {
        using var rig = new ServerRig(Public with { Buffers = new BufferBudget().Using(0) });
        using var early = await rig.OpenAsync(1, endStream: false);
        Assert.Equal("", await rig.ExchangeAsync(Times(4, _ => Frame(Data, 0, 1, new byte[65_535 / 5]))));
        Assert.Equal("", await rig.ExchangeAsync([.. Frame(Settings, 1, 0), .. Frame(Data, EndStream, 1, new byte[65_535 / 5])]));
        Assert.Equal(65_535, (await ReadToEndAsync(early)).Length);

        using var late = await rig.OpenAsync(3, endStream: false);

        Assert.Equal("", await rig.ExchangeAsync(Frame(Data, 0, 3, new byte[BufferBudget.SmallChunk])));
        Assert.Equal("GoAway 3 FlowControl", await rig.ExchangeAsync(Frame(Data, 0, 3, 1)));
    }

    /// <summary>.NET's client may have taken that credit without flushing its data, and then waits for more.</summary>
    [Fact]
    public async Task EarlyStream_WhoseReaderWaits_GetsTheDefaultWindowOnce()
    {
        using var rig = new ServerRig(Public with { Buffers = new BufferBudget().Using(0) });
        using var early = await rig.OpenAsync(1, endStream: false);
        Assert.Equal("", await rig.ExchangeAsync(Frame(Settings, 1, 0)));
        using var late = await rig.OpenAsync(3, endStream: false);

        var reading = Task.WhenAll(ReadToEndAsync(early), ReadToEndAsync(late));

        var (update, increment) = (await rig.ReadAsync())!.Value;
        Assert.Equal(1, update.Stream);
        Assert.Equal(Number(65_535 - BufferBudget.SmallChunk), increment);
        Assert.Equal("", await rig.ExchangeAsync(Frame(Data, 0, 1, new byte[100])));
        await rig.SendAsync([.. Frame(Data, EndStream, 1), .. Frame(Data, EndStream, 3)]);
        Assert.Equal([100, 0], (await reading).Select(body => body.Length));
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(56, false)]
    public async Task Output_ThatIsNotRead_IsQueuedOnlyWhileTheBudgetHasRoom(int usedMebibytes, bool isQueued)
    {
        var budget = new BufferBudget().Using(usedMebibytes);
        using var rig = new ServerRig(Public with { Buffers = budget }, wrap: s => new Tap(s) { IsWriteBlocked = true });
        await rig.SendAsync(Request(1, endStream: true));
        using var stream = await rig.AcceptAsync();

        Assert.Equal(isQueued, stream.WriteAsync(new byte[40_000], endStream: true).AsTask().IsCompleted);
    }

    /// <summary>With one byte of the window left, each byte of padding earns a WINDOW_UPDATE.</summary>
    [Fact]
    public async Task Credits_ThatAreNotRead_EndTheConnection()
    {
        const byte Padded = 8;
        using var rig = new ServerRig(Public with { ConnectionWindow = 80_001 }, wrap: s => new Tap(s) { IsWriteBlocked = true });
        await rig.SendAsync([.. Request(1, endStream: false), .. Times(5, _ => Frame(Data, 0, 1, new byte[16_000]))]);
        using var stream = await rig.AcceptAsync();

        await rig.SendAsync(Times(20_010, _ => Frame(Data, Padded, 1, 0)));

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.Delay(Limit, stream.Aborted));
        Assert.True(rig.Server.IsFlooded);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(1000)]
    public async Task PublicConnection_WithinADataFrame_WaitsWithoutABuffer(int maxRead)
    {
        Tap? tap = null;
        using var rig = new ServerRig(Public, wrap: s => tap = new Tap(s) { MaxRead = maxRead });
        using var stream = await rig.OpenAsync(1, endStream: false);
        var frame = Frame(Data, EndStream, 1, "the start and the rest"u8);

        await rig.SendAsync(frame[..^4]);

        await Eventually.TrueAsync(
            () => stream.Available == 18 && tap!.ReadSizes.Last() == 0,
            () => $"{stream.Available} bytes have arrived, and it waits with a buffer of {tap!.ReadSizes.Last()}");
        Assert.False(stream.HasPeerEnded);
        Assert.Equal("", await rig.ExchangeAsync(frame[^4..]));
        Assert.Equal("the start and the rest", Show(await ReadToEndAsync(stream)));
    }
}
