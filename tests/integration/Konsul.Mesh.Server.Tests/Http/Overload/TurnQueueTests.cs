using System.Net;
using Konsul.Mesh.Server.Http.Overload;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Http.Overload;

public sealed class TurnQueueTests
{
    private readonly ManualTimeProvider _time = new();
    private readonly ManualPool _pool = new();
    private readonly List<string> _served = [];

    [Theory]
    [InlineData(false, "a1 b1 c1 a2 a3")]
    [InlineData(true, "c1 b1 a3 a2 a1")]
    public Task Wait_OneAddressHasManyWaiters_ServesTheAddressesInTurn(bool isNewestFirst, string expected) => Task.Run(() =>
    {
        var queue = new TurnQueue(1, isNewestFirst ? TurnOrder.NewestFirst : TurnOrder.OldestFirst, _pool.Schedule, _time);
        foreach (var name in new[] { "a1", "a2", "a3", "b1", "c1" })
            _ = ServeAsync(queue, name);
        Assert.Equal(AddressOf("a1"), queue.FindBusiestClient());

        while (_pool.Count > 0)
            _pool.RunRound();

        Assert.Equal(expected, string.Join(' ', _served));
    });

    [Fact]
    public Task Wait_Canceled_LeavesTheQueueAndTakesNoTurn() => Task.Run(() =>
    {
        using var left = new CancellationTokenSource();
        var queue = new TurnQueue(1, TurnOrder.OldestFirst, _pool.Schedule, _time);
        var gone = queue.WaitAsync(AddressOf("a1"), left.Token);
        _ = ServeAsync(queue, "b1");

        left.Cancel();
        _pool.RunRound();

        Assert.True(gone.IsCanceled);
        Assert.Equal(["b1"], _served);
        Assert.Equal((0, 0, null), (queue.Waiting, _pool.Count, queue.FindBusiestClient()));
    });

    [Fact]
    public Task Turns_FollowTheDelayOfThePool_WithinTheirBounds() => Task.Run(() =>
    {
        var queue = new TurnQueue(2, TurnOrder.OldestFirst, _pool.Schedule, _time);
        for (var i = 0; i < 2000; i++)
            _ = ServeAsync(queue, "a1");
        Assert.Equal(2, _pool.Count);

        for (var round = 0; round < 8; round++)
            _pool.RunRound();
        Assert.Equal(TurnQueue.MaxTurns, _pool.Count);

        for (var round = 0; round < 2; round++)
        {
            _time.Advance(2 * TurnQueue.TargetDelay);
            _pool.RunRound();
        }

        Assert.Equal(2, _pool.Count);
    });

    private static IPAddress AddressOf(string name) => new([10, 0, 0, (byte)name[0]]);

    /// <summary>Like a client that stalls, it never finishes.</summary>
    private async Task ServeAsync(TurnQueue queue, string name)
    {
        await queue.WaitAsync(AddressOf(name), CancellationToken.None);
        _served.Add(name);
        await new TaskCompletionSource().Task;
    }
}
