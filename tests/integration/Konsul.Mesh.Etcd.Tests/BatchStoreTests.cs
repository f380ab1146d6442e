using Konsul.Mesh.Etcd.Batches;
using Konsul.Mesh.Etcd.Client;
using Konsul.Mesh.Etcd.Tests.Fixtures;
using Konsul.Mesh.Log;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Etcd.Tests;

public sealed class BatchStoreTests(SharedEtcd shared) : IClassFixture<SharedEtcd>, IAsyncLifetime
{
    private EtcdMember _etcd = null!;
    private EtcdClient _client = null!;
    private BatchStore _store = null!;

    public async ValueTask InitializeAsync()
    {
        _etcd = await shared.EmptyAsync();
        await using (await Node.OpenAsync("a", _etcd))
        {
            // Made the log.
        }

        _client = new EtcdClient(new EtcdConnectionOptions { Endpoints = [_etcd.Address] }, NullLogger.Instance);
        _store = new BatchStore(_client, new LogKeys("/konsul/dc1/"), TimeProvider.System, NullLogger.Instance);
    }

    public ValueTask DisposeAsync()
    {
        _client?.Dispose();
        return default;
    }

    [Fact]
    public async Task AppendAsync_IndexIsFree_Appends() => Assert.IsType<AppendOutcome.Appended>(await AppendAsync(2, 1));

    [Fact]
    public async Task AppendAsync_IndexIsTaken_ReturnsTheExistingBatch()
    {
        await AppendAsync(2, 1);
        await AppendAsync(3, 2);

        var taken = Assert.IsType<AppendOutcome.Taken>(await AppendAsync(2, 1));

        Assert.Equal([2ul, 3ul], taken.Found.Select(f => _store.Decode(f).First));
    }

    [Fact]
    public async Task AppendAsync_IndexWasRemoved_DoesNotReuseIt()
    {
        for (var i = 2ul; i <= 5; i++)
        {
            await AppendAsync(i, i - 1);
        }

        await EtcdCtl.RunAsync(_etcd, "del", "/konsul/dc1/log/", "/konsul/dc1/log/0000000000000005");

        var taken = Assert.IsType<AppendOutcome.Taken>(await AppendAsync(3, 2));

        Assert.Equal([5ul], taken.Found.Select(f => _store.Decode(f).First));
        Assert.Equal(5ul, await _store.FirstAsync(CancellationToken.None));
    }

    [Fact]
    public async Task AppendAsync_LogIsGone_DoesNotBeginAnotherOne()
    {
        await EtcdCtl.RunAsync(_etcd, "del", "/konsul/dc1/log/", "--prefix");

        Assert.Empty(Assert.IsType<AppendOutcome.Taken>(await AppendAsync(2, 1)).Found);
    }

    [Fact]
    public async Task AppendAsync_LargerThanEtcdTakes_IsRefused()
    {
        var refused = Assert.IsType<AppendOutcome.Refused>(await _store.AppendAsync(2, 1, new byte[1600 * 1024], _ => { }, CancellationToken.None));

        Assert.Equal(ProposalRefusal.TooLarge, refused.Refusal);
    }

    /// <summary>Regression: a rejection after a lost response was ignored, and the command was retried forever.</summary>
    [Fact]
    [Trait("Suite", "long")]
    public async Task AppendAsync_TooLargeAndTheFirstAnswerIsLost_IsRefusedAllTheSame()
    {
        await using var link = new LossyLink(_etcd.Address.Port);
        using var client = new EtcdClient(new EtcdConnectionOptions { Endpoints = [link.Address] }, NullLogger.Instance);
        var log = new RecordingLogger();
        link.Swallow();

        var appending = new BatchStore(client, new LogKeys("/konsul/dc1/"), TimeProvider.System, log).AppendAsync(2, 1, new byte[1600 * 1024], _ => { }, CancellationToken.None);
        await Eventually.HoldsAsync("the first answer is missed", () => Task.FromResult(log.Contains("etcd has not confirmed entry")));
        link.Mend();

        Assert.Equal(ProposalRefusal.TooLarge, Assert.IsType<AppendOutcome.Refused>(await appending).Refusal);
    }

    [Fact]
    public async Task ReadAsync_MoreThanOnePage_ReportsMore()
    {
        for (var i = 2ul; i <= 40; i++)
        {
            await AppendAsync(i, i - 1);
        }

        var answer = await _store.ReadAsync(2, CancellationToken.None);

        Assert.True(answer.More);
        Assert.Equal(2ul, _store.Decode(answer.Kvs[0]).First);
    }

    [Fact]
    public async Task WatchAsync_FromACompactedRevision_FailsWithASpecificError()
    {
        await AppendAsync(2, 1);
        await EtcdCtl.CompactAsync(_etcd);
        var watch = new Protocol.WatchCreateRequest { WatchId = 1, Key = new LogKeys("/konsul/dc1/").Batch(2), StartRevision = 2 };

        var canceled = new List<Protocol.WatchResponse>();
        await Assert.ThrowsAsync<Grpc.Core.RpcException>(() => _client.WatchAsync(
            [watch],
            answer =>
            {
                canceled.Add(answer);
                return answer.Canceled ? throw new Grpc.Core.RpcException(Grpc.Core.Status.DefaultCancelled) : ValueTask.CompletedTask;
            },
            CancellationToken.None));

        Assert.True(canceled[^1].CompactRevision > 2);
    }

    /// <summary>
    /// A call that takes over a second is retried and finds the first attempt's write, which the log recognizes as its own.
    /// </summary>
    private async Task<AppendOutcome> AppendAsync(ulong index, ulong last)
    {
        var value = BatchCodec.Encode(Guid.NewGuid(), 1, index, ["c"u8.ToArray()], 0);
        var outcome = await _store.AppendAsync(index, last, value, _ => { }, CancellationToken.None);
        return outcome is AppendOutcome.Taken { Found: [var first, ..] } && first.Value.Span.SequenceEqual(value) ? new AppendOutcome.Appended() : outcome;
    }
}
