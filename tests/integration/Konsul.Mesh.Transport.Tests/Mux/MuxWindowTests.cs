using Konsul.Mesh.Transport.Mux;

namespace Konsul.Mesh.Transport.Tests.Mux;

/// <summary>Window sizing. All durations are simulated.</summary>
public sealed class MuxWindowTests
{
    private const int MiB = 1024 * 1024;
    private const int BudgetSize = 64 * MiB;
    private readonly WindowBudget _budget = new(BudgetSize);

    [Theory]
    [InlineData(40, 100e6, false, 0)]
    [InlineData(40, 100e6, true, 0)]
    [InlineData(10, 400e6, false, 1)]
    [InlineData(150, 30e6, false, 0)]
    public void Transfer_OnALongPath_FillsIt(double roundTrip, double rate, bool isUpload, int rampUp)
    {
        var path = new SimulatedPath(roundTrip, rate, _budget);
        var flow = path.Open(isUpload);

        // On a new link, two round trips go to measuring it. Above 2 Gbit/s a new stream also has to ramp up.
        AssertRoundTripsLost(2 + rampUp, path.Transfer(flow, 32 * MiB));
        path.Wait(TimeSpan.FromSeconds(3));
        AssertRoundTripsLost(0, path.Transfer(flow, 32 * MiB));
        AssertRoundTripsLost(1 + rampUp, path.Transfer(path.Open(isUpload), 32 * MiB));

        void AssertRoundTripsLost(int expected, TimeSpan took) =>
            Assert.InRange((took.TotalMilliseconds - (32 * MiB / rate * 1000) - (roundTrip / 2)) / roundTrip, 0, expected + 0.3);
    }

    [Theory]
    [InlineData(40, 30e6, 2.4e6)]
    [InlineData(40, 150e6, 12e6)]
    [InlineData(40, 5e6, MiB)]
    [InlineData(0.5, 500e6, MiB)]
    public void Window_SettlesAtTwiceTheBandwidthDelayProduct(double roundTrip, double rate, double expected)
    {
        var path = new SimulatedPath(roundTrip, rate, _budget);
        var flow = path.Open();

        path.Transfer(flow, 48 * MiB);

        Assert.InRange(flow.Receiving.Window, expected * 0.8, expected * 1.2);
    }

    [Fact]
    public void Window_OfAReaderThatSlowsDown_LosesItsExtension()
    {
        var path = new SimulatedPath(40, 100e6, _budget);
        var flow = path.Open();
        path.Transfer(flow, 8 * MiB);
        Assert.True(flow.Receiving.Extension > 4 * MiB);

        path.Transfer(flow, 16 * MiB, readRate: 4e6);

        Assert.Equal((MiB, BudgetSize), (flow.Receiving.Window, _budget.Free));
    }

    [Fact]
    public void Upload_Of256KiB_StallsOnceOnANewStreamAndNeverOnAReusedOne()
    {
        var path = new SimulatedPath(2, 1e9, _budget);
        var flow = path.Open(isUpload: true);

        Assert.InRange(path.Transfer(flow, 257 * 1024).TotalMilliseconds, 3, 5);
        for (var i = 0; i < 10; i++)
        {
            flow.Receiver.Write(flow.Receiving, "HTTP/1.1 204 No Content\r\n\r\n"u8.ToArray());
            path.Wait(TimeSpan.FromMilliseconds(2));
            Assert.InRange(path.Transfer(flow, 257 * 1024).TotalMilliseconds, 1, 2.75);
        }
    }

    [Fact]
    public void StalledStreams_OnSeveralLinks_StayWithinTheBudgetsAndLeaveTheBaseWindow()
    {
        var paths = Enumerable.Range(0, 3).Select(_ => new SimulatedPath(40, 200e6, _budget)).ToList();
        foreach (var path in paths)
        {
            for (var i = 0; i < 8; i++)
            {
                path.Transfer(path.Open(), MiB, excess: 32 * MiB);
            }

            Assert.InRange(path.Client.ExtendedCredit, 0, new MuxLimits().ExtendedCredit);
        }

        var extended = paths.Sum(p => p.Client.ExtendedCredit);
        Assert.InRange(extended, BudgetSize * 0.9, BudgetSize);
        Assert.InRange(paths.SelectMany(p => p.Client.Streams).Sum(s => s.Received.Count), extended / 2, extended + (24 * MiB));

        var other = paths[0].Open();
        paths[0].Transfer(other, 4 * MiB);
        Assert.True(other.Receiving.Window >= MiB);

        paths.ForEach(p => p.Client.Fail(MuxCode.Lost, []));
        Assert.Equal(BudgetSize, _budget.Free);
    }

    [Fact]
    public void Extension_OfAFinishedStream_IsReservedUntilItsDataIsRead()
    {
        var path = new SimulatedPath(40, 100e6, _budget);
        var flow = path.Open();
        path.Transfer(flow, 4 * MiB, excess: 4 * MiB);
        path.Wait(TimeSpan.FromMilliseconds(100));
        flow.Sender.End(flow.Sending);
        flow.Receiver.End(flow.Receiving);
        path.Wait(TimeSpan.FromMilliseconds(40));
        Assert.Equal((0, 4 * MiB), (path.Client.OpenStreams, BudgetSize - _budget.Free));

        flow.Receiver.Read(flow.Receiving, new byte[3 * MiB]);
        Assert.Equal(MiB, BudgetSize - _budget.Free);
        flow.Receiver.Close(flow.Receiving, MuxCode.None, []);
        Assert.Equal(BudgetSize, _budget.Free);
    }

    [Fact]
    public void ShortResponses_LeaveHalfOfTheBudgetToLongOnes()
    {
        var path = new SimulatedPath(40, 100e6, _budget);
        for (var i = 0; i < 10; i++)
        {
            path.Transfer(path.Open(), 40_000);
        }

        var flow = path.Open();
        path.Transfer(flow, 16 * MiB);

        Assert.InRange(flow.Receiving.Window, 6e6, 10e6);
    }

    [Fact]
    public void BulkStream_IsLimitedByInterleavedDataButNotByAnEarlierTransfer()
    {
        var path = new SimulatedPath(40, 150e6, _budget);
        var (bulk, small) = (path.Open(), path.Open());
        path.Transfer(small, 2 * MiB);
        small.Receiver.Close(small.Receiving, MuxCode.None, []);
        small = path.Open();

        path.Transfer(bulk, 12 * MiB);
        Assert.True(bulk.Receiving.Window > 8e6);

        path.Transfer(bulk, 24 * MiB, eachStep: () => small.Sender.Write(small.Sending, new byte[1]));
        Assert.InRange(bulk.Receiving.Window, 4.9e6, 5.2e6);
    }

    [Fact]
    public void IdleStream_ReleasesItsWindowAndRegainsIt()
    {
        var path = new SimulatedPath(40, 100e6, _budget);
        var flow = path.Open();
        path.Transfer(flow, 8 * MiB);

        Sweep(path);
        Assert.True(flow.Receiving.Extension > 0);
        Sweep(path);
        Assert.Equal((MuxLimits.FirstCredit, 0, BudgetSize), (flow.Receiving.Window, path.Client.SharedCredit, _budget.Free));

        Assert.InRange(path.Transfer(flow, 8 * MiB).TotalMilliseconds, 100, 160);
    }

    [Fact]
    public void Release_OfTheInitialWindow_IsAProtocolError()
    {
        var path = new SimulatedPath(1, 100e6, _budget);
        path.Open();

        path.Server.Receive(Convert.FromHexString("0501000400000001" + "00000001"), []);

        Assert.Equal(MuxCode.Violation, path.Server.Failure);
    }

    [Theory]
    [InlineData("client", false, 2100)]
    [InlineData("client", true, 450)]
    [InlineData("server", false, 450)]
    [InlineData("server", true, 2100)]
    public void ReleasedPeer_GetsOnlyFramesItKnowsAndSendsAtFullSpeed(string released, bool isUpload, int milliseconds)
    {
        var path = new SimulatedPath(40, 100e6, _budget, released);
        var flow = path.Open(isUpload);

        Assert.InRange(path.Transfer(flow, 32 * MiB).TotalMilliseconds, 335, milliseconds);
        Sweep(path);
        Sweep(path);
        Assert.True(flow.Sending.Credit > MuxLimits.FirstCredit);
    }

    [Fact]
    public void SmallWrites_OfOneStream_ShareAFrame()
    {
        var client = new MuxState(isCaller: true, new MuxLimits());
        var (first, second) = (client.TryOpen(MuxStream.Http)!, client.TryOpen(MuxStream.Http)!);
        client.TryTakeOutput([], out _);

        client.Write(first, new byte[] { 1 });
        client.Write(first, new byte[] { 2, 3 });
        client.Write(second, new byte[] { 4 });
        client.Write(first, new byte[] { 5 });

        client.TryTakeOutput([], out var output);
        Assert.Equal("0200000300000001010203" + "020000010001000104" + "020000010000000105", Convert.ToHexString(output));
    }

    private static void Sweep(SimulatedPath path)
    {
        path.Wait(TimeSpan.FromMilliseconds(50));
        path.Client.ReleaseIdleCredit();
        path.Server.ReleaseIdleCredit();
        path.Wait(TimeSpan.FromMilliseconds(50));
    }
}
