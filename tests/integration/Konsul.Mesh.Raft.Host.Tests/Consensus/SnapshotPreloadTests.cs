using System.Text;
using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host.Consensus;
using Konsul.Mesh.Raft.Host.Snapshots;
using Konsul.Mesh.TestKit;
using static Konsul.Mesh.Raft.Host.Tests.Storage.StorageFixture;

namespace Konsul.Mesh.Raft.Host.Tests.Consensus;

public sealed class SnapshotPreloadTests
{
    private const string State = "first\nsecond\n";

    private readonly (SnapshotOffer Offer, byte[] Content) _snapshot = Foreign(10, 2, State);
    private readonly LineDecoder _decoder = new();

    /// <summary>The content up to the end of the first line.</summary>
    private int Half => _snapshot.Content.Length - "second\n".Length;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Snapshot_IsDecodedAsItArrives_AndTakesEffectOnlyWhenRestored(bool isResumed)
    {
        using var storage = Open(NewDisk());
        using var receiver = storage.BeginReceive(_snapshot.Offer);
        if (isResumed)
        {
            Receive(receiver, Half);
        }

        var preload = new SnapshotPreload(_decoder, receiver, ThreadRunner.Instance);
        if (!isResumed)
        {
            preload.Arrived(Receive(receiver, Half));
        }

        Assert.Equal("first", await _decoder.FirstLine.Task.WaitAsync(Eventually.DefaultTimeout));
        preload.Arrived(Receive(receiver, _snapshot.Content.Length));
        var restore = await preload.Restore.WaitAsync(Eventually.DefaultTimeout);

        Assert.Null(_decoder.Restored);
        restore!();
        Assert.Equal(State, _decoder.Restored);
    }

    [Fact]
    public async Task Transfer_ThatIsAbandoned_GivesNoState()
    {
        using var storage = Open(NewDisk());
        using var receiver = storage.BeginReceive(_snapshot.Offer);
        Receive(receiver, Half);
        var preload = new SnapshotPreload(_decoder, receiver, ThreadRunner.Instance);
        await _decoder.FirstLine.Task.WaitAsync(Eventually.DefaultTimeout);

        preload.Abandon();

        Assert.Null(await preload.Restore.WaitAsync(Eventually.DefaultTimeout));
    }

    [Fact]
    public void Read_OfATransferThatStalls_FailsInsteadOfEnding()
    {
        using var storage = Open(NewDisk());
        using var receiver = storage.BeginReceive(_snapshot.Offer);
        using var content = receiver.OpenContent(patience: TimeSpan.Zero);
        content.Arrived(Receive(receiver, Half));
        content.ReadExactly(new byte[Half]);

        Assert.Throws<IOException>(() => content.ReadByte());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Follower_FarBehind_InstallsTheDecodedStateOrElseReadsTheFile(bool decodingFails)
    {
        await using var cluster = new TestCluster(3, snapshotEvery: 1000);
        var leader = await cluster.LeaderAsync();
        var follower = cluster.Servers.First(s => s != leader);
        await follower.StopAsync();
        for (var i = 0; i < 50; i++)
        {
            await TestCluster.ProposeAsync(leader, $"c{i}");
        }

        await Task.WhenAll(cluster.Servers.Where(s => s != follower).Select(s => s.Log.SnapshotAsync()));
        DecodingMachine? decoding = null;
        follower.Wrap = machine => decoding = new DecodingMachine(machine, decodingFails);
        follower.Start();
        await cluster.AgreeAsync();

        Assert.Equal(50, follower.Machine.Commands.Count());
        Assert.Equal((1, decodingFails ? 0 : 1), (follower.Machine.Restores, decoding!.Preloads));
    }

    private long Receive(SnapshotReceiver receiver, int until)
    {
        var chunk = _snapshot.Content.AsSpan((int)receiver.Offset..until);
        receiver.Write(receiver.Offset, chunk, Crc(chunk));
        return receiver.Offset;
    }

    private sealed class LineDecoder : ISnapshotDecoder
    {
        public TaskCompletionSource<string?> FirstLine { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public string? Restored { get; private set; }

        public Action Decode(Stream snapshot)
        {
            using var reader = new StreamReader(snapshot, Encoding.ASCII, detectEncodingFromByteOrderMarks: false, leaveOpen: true);
            var first = reader.ReadLine();
            FirstLine.SetResult(first);
            var state = $"{first}\n{reader.ReadToEnd()}";
            return () => Restored = state;
        }
    }
}
