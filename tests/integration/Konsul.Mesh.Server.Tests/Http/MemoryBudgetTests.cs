using System.Net;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.InFlight;
using Konsul.Mesh.TestKit;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Server.Tests.Http;

public sealed class MemoryBudgetTests
{
    private readonly ManualTimeProvider _time = new(DateTimeOffset.UnixEpoch);
    private readonly MemoryBudget _budget;
    private readonly List<string> _aborted = [];

    public MemoryBudgetTests() => _budget = new(100, _time) { MaxWaitingBytes = 200 };

    [Fact]
    public async Task Lease_BeyondItsClientsHalf_WaitsWhileOthersPass()
    {
        var first = await LeaseAsync(1, 50);
        var second = LeaseAsync(1, 10);

        using var other = await LeaseAsync(2, 40);
        Assert.Equal((90, 1), _budget.Usage);

        first.Dispose();
        (await second).Dispose();
        Assert.Equal((40, 0), _budget.Usage);
    }

    [Fact]
    public async Task Lease_LargerThanTheBudget_IsNotOvertakenAndGoesAlone()
    {
        var small = await LeaseAsync(1, 10);
        var large = LeaseAsync(2, 150);
        var later = LeaseAsync(3, 10);

        small.Dispose();
        Assert.Equal((150, 1), _budget.Usage);

        (await large).Dispose();
        (await later).Dispose();
        Assert.Equal((0, 0), _budget.Usage);
    }

    [Fact]
    public async Task Lease_CanceledWhileWaiting_LetsTheNextIn()
    {
        using var cancellation = new CancellationTokenSource();
        using var held = await LeaseAsync(1, 50);
        var canceled = _budget.LeaseAsync(ExchangeOf(2), 60, cancellation.Token).AsTask();
        var next = LeaseAsync(3, 50);

        await cancellation.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => canceled);
        using var granted = await next;
        Assert.Equal((100, 0), _budget.Usage);
    }

    [Fact]
    public async Task Lease_TooManyWaiting_RefusesTheBusiestClient()
    {
        using var held = await LeaseAsync(1, 100);
        var flood = Enumerable.Range(0, 4).Select(_ => LeaseAsync(1, 50)).ToList();

        var other = LeaseAsync(2, 50);

        Assert.Equal(429, (await Assert.ThrowsAsync<ApiException>(() => flood[^1])).Status);
        Assert.False(other.IsCompleted);
    }

    [Fact]
    public async Task StalledHolder_IsAbortedSoonOnlyIfItIsInTheWay()
    {
        var (crowded, alone, working) = (ExchangeOf(1), ExchangeOf(2), ExchangeOf(3));
        using MemoryLease a = _budget.TryLease(crowded, 50)!, b = _budget.TryLease(alone, 20)!, c = _budget.TryLease(working, 20)!;
        using Transfer first = crowded.AwaitClient(), second = alone.AwaitClient();
        var waiting = LeaseAsync(1, 10);

        _time.Advance(MemoryBudget.PatienceWhileOthersWait);
        Assert.Equal(["10.0.0.1"], _aborted);

        a.Dispose();
        using var granted = await waiting;
        _time.Advance(MemoryBudget.Patience);
        Assert.Equal(["10.0.0.1", "10.0.0.2"], _aborted.Distinct());
    }

    private Task<MemoryLease> LeaseAsync(int client, long bytes) =>
        _budget.LeaseAsync(ExchangeOf(client), bytes, CancellationToken.None).AsTask();

    private Exchange ExchangeOf(int client)
    {
        var http = new DefaultHttpContext { Connection = { RemoteIpAddress = IPAddress.Parse($"10.0.0.{client}") } };
        http.Features.Set<IHttpRequestLifetimeFeature>(new Lifetime(() => _aborted.Add($"10.0.0.{client}")));
        return new Exchange(http, _time);
    }

    private sealed class Lifetime(Action abort) : IHttpRequestLifetimeFeature
    {
        public CancellationToken RequestAborted { get; set; }

        public void Abort() => abort();
    }
}
