using Konsul.Mesh.Proxy.Core.Gateways.Caching;
using Konsul.Mesh.TestKit;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Tests.Gateways;

public sealed class DeferredAbortTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Client_ThatLeavesBeforeTheHeaders_AbortsItsRequestOnlyIfNoOtherWaits(bool isWaitedFor)
    {
        var time = new ManualTimeProvider();
        var collapser = new RequestCollapser(time);
        using var lease = collapser.TryAcquire("key")!;
        using var leader = new CancellationTokenSource();
        using var follower = new CancellationTokenSource();
        var http = new DefaultHttpContext { RequestAborted = leader.Token };
        var waiting = collapser.WaitAsync("key", follower.Token).AsTask();
        if (!isWaitedFor)
        {
            await follower.CancelAsync();
            Assert.False(await waiting);
        }

        using (var abort = new DeferredAbort(http, () => lease.HasWaiters, time))
        {
            await leader.CancelAsync();
            Assert.Equal(!isWaitedFor, http.RequestAborted.IsCancellationRequested);

            lease.Dispose();
            abort.Review();
            Assert.True(http.RequestAborted.IsCancellationRequested);
        }

        Assert.Equal(leader.Token, http.RequestAborted);
    }
}
