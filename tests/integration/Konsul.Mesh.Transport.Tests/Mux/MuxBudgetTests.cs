using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Mux;

namespace Konsul.Mesh.Transport.Tests.Mux;

/// <summary>Windows under a memory limit of 64 MiB. All durations are simulated.</summary>
public sealed class MuxBudgetTests
{
    private const int MiB = 1024 * 1024;
    private readonly BufferBudget _buffers = new BufferBudget().Using(28);

    [Theory]
    [InlineData("", false)]
    [InlineData("server", false)]
    [InlineData("client", true)]
    public void Window_ShrinksUnderPressureAndRecovers(string released, bool isUpload)
    {
        var path = Path(0.5, 1e9, released);
        var flow = path.Open(isUpload);
        path.Transfer(flow, MiB);

        _buffers.Using(45);
        path.Transfer(flow, 3 * MiB);
        Assert.Equal(MuxLimits.FirstCredit, flow.Receiving.Window);

        _buffers.Using(28);
        path.Transfer(flow, MiB);
        Assert.InRange(flow.Receiving.Window, MiB / 2, MiB);
    }

    [Fact]
    public void Transfer_OnALongPath_StillFillsIt()
    {
        var path = Path(40, 125e6);
        var flow = path.Open();
        path.Transfer(flow, 8 * MiB);

        Assert.InRange(path.Transfer(flow, 25_000_000).TotalMilliseconds, 220, 230);
    }

    [Fact]
    public async Task StalledStream_WhenShed_FailsAtBothEndsAndSparesItsLink()
    {
        await using var link = await TestLink.StartAsync(options: new MuxOptions(_buffers));
        var (reader, writer) = await link.OpenAsync();
        await writer.WriteAsync(new byte[20_000]);
        var other = await link.OpenAsync();
        await other.Called.WriteAsync(new byte[1]);
        await other.Caller.ReadExactlyAsync(new byte[1]);

        _buffers.Holders.Age(TimeSpan.Zero);
        _buffers.Holders.Shed(MiB, TimeSpan.Zero);

        await Assert.ThrowsAsync<MuxException>(() => reader.ReadAsync(new byte[1]).AsTask());
        await Assert.ThrowsAsync<MuxException>(() => writer.WriteAsync(new byte[MiB]).AsTask());
        await link.OpenAsync();
    }

    private SimulatedPath Path(double roundTrip, double rate, string released = "") =>
        new(roundTrip, rate, new WindowBudget(64 * MiB), released, _buffers);
}
