using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.ClientState;
using Konsul.Mesh.Proxy.Core.RateLimiting;
using Konsul.Mesh.Proxy.Core.Redis;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Proxy.Core.Tests.RateLimiting;

/// <summary>Limits with more users than objects, in a proxy with 40 MiB.</summary>
public sealed class RestingKeyTests : IDisposable
{
    private static readonly StateRoom Room = new(40 << 20);
    private static readonly int ManyUsers = 4 * (int)Room.LimitObjects;

    private readonly ManualTimeProvider _time = new();
    private readonly MetricRegistry _registry;
    private readonly CentralBudgets _store;
    private readonly RateLimiter _limiter;

    public RestingKeyTests()
    {
        _registry = new MetricRegistry(_time);
        _store = new CentralBudgets(_time);
        _limiter = new RateLimiter(_store, _time, new MeshMetrics(_registry), NullLogger.Instance, room: Room);
    }

    public void Dispose() => _registry.Dispose();

    [Theory]
    [InlineData("local", true)]
    [InlineData("exact", true)]
    [InlineData("exact", false)]
    public async Task Take_UsersRestBetweenRequests_EachGetsExactlyItsQuota(string mode, bool isStoreUp)
    {
        var limit = Publish(Daily("quota", 3) with { Mode = mode })[0];
        _store.IsUp = isStoreUp;

        foreach (var expected in (int[])[ManyUsers, ManyUsers, ManyUsers, 0, 0])
        {
            Assert.Equal(expected, await CallEachAsync(limit, ManyUsers));
            Tick(15);
        }

        Assert.Equal(ManyUsers, limit.Keys);
    }

    [Fact]
    public async Task Take_LeasedKeysWithoutSeats_LoseNoUnitsToLeases()
    {
        var limit = Publish(Daily("fast", 128) with { Window = TimeSpan.FromSeconds(1), Burst = 10, Mode = "leased" })[0];
        await CallEachAsync(limit, ManyUsers);

        Assert.Equal(10, await CallAsync(limit, "late", times: 20));
    }

    [Fact]
    public async Task Take_ThreadsBesideSweeps_LoseNoCharge()
    {
        var limit = Publish(Daily("quota", 10))[0];
        var callers = Task.WhenAll(Enumerable.Range(0, 20).Select(_ => Task.Run(() => CallEachAsync(limit, ManyUsers))));
        while (!callers.IsCompleted)
        {
            _limiter.Sweep();
            await Task.Yield();
        }

        Assert.Equal(10 * ManyUsers, (await callers).Sum());
    }

    [Theory]
    [InlineData("local")]
    [InlineData("exact")]
    public async Task Refund_KeyHasRestedSinceItsCharge_ReturnsTheUnit(string mode)
    {
        var limit = Publish(Daily("quota", 2) with { Mode = mode })[0];
        var charge = await limit.TakeAsync("ann", 1);
        Tick(3);

        await charge.Payer!.RefundAsync(charge, 1);

        Assert.Equal(2, await CallAsync(limit, "ann", times: 5));
    }

    [Fact]
    public async Task Describe_KeyIsRefusedAmongManyAndAgainAfterARest_ListsItWithAllItsRefusals()
    {
        var limit = Publish(Daily("quota", 1))[0];
        await CallEachAsync(limit, ManyUsers);
        await CallAsync(limit, "ann", times: 3);
        Assert.Equal(2, limit.Describe(20).Top.Single().Refused);
        Tick(15);
        Assert.Empty(limit.Describe(20).Top);

        await CallAsync(limit, "ann", times: 1);

        var shown = limit.Describe(20).Top.Single();
        Assert.Equal(("ann", 3L), (shown.Key.Single(), shown.Refused));
    }

    [Fact]
    public async Task StoreKeys_AtRest_KeepTheirReleasedNames()
    {
        var limit = Publish(Daily("quota", 5) with { Mode = "exact" })[0];
        await limit.TakeAsync("", 1);
        await limit.TakeAsync("abc", 1);
        Tick(3);

        Assert.Equal(["api:quota:", "api:quota:ba7816bf8f01cfea414140de5dae2223"], limit.StoreKeys.Order(StringComparer.Ordinal));
        Assert.Contains($"api:quota:{HashedName.Of("abc")}", limit.StoreKeys);
    }

    [Fact]
    public async Task Take_TableIsFullOfBucketsThatHaveRefilled_GivesNewKeysTheirOwn()
    {
        var limit = Publish(Daily("quota", 1) with { MaxKeys = 30_000 })[0];
        await CallEachAsync(limit, 30_000);
        _time.Advance(TimeSpan.FromDays(2));
        _limiter.Sweep();
        Assert.InRange(limit.Keys, 15_000, 29_999);

        Assert.Equal(30_000, await CallEachAsync(limit, 30_000, "new"));
    }

    [Fact]
    public async Task Take_LargestMaxKeysOnManyLimits_StaysWithinTheMemoryLimitAndSaysSoOnceItIsReached()
    {
        var limits = Publish([.. Enumerable.Range(0, 100).Select(i => Daily($"quota-{i}", 1) with { MaxKeys = 10_000_000 })]);
        Assert.Equal(Room.LimitKeys, await CallEachAsync(limits[0], (int)Room.LimitKeys));
        Assert.Empty(_limiter.FindMemoryErrors());

        foreach (var limit in limits)
        {
            await CallEachAsync(limit, 1000, "invented");
        }

        Assert.InRange(limits.Sum(limit => limit.Keys), Room.LimitKeys, (Room.LimitKeys * 9 / 8) + limits.Length);
        Assert.All(limits, limit => Assert.InRange(limit.Keys, 40, int.MaxValue));
        Assert.Equal(0, await CallEachAsync(limits[0], (int)Room.LimitKeys));
        Assert.Equal(SettingError.Memory, _limiter.FindMemoryErrors().Select(error => error.Kind).Distinct().Single());

        _time.Advance(TimeSpan.FromDays(2));
        Tick(10);
        Assert.Equal(0, limits.Sum(limit => limit.Keys));
        Assert.Empty(_limiter.FindMemoryErrors());
    }

    [Fact]
    public async Task Take_BeyondMaxKeys_IsNoErrorOfMemory()
    {
        var limit = Publish(Daily("quota", 1) with { MaxKeys = 10 })[0];

        Assert.Equal(11, await CallEachAsync(limit, 100));
        Assert.Empty(_limiter.FindMemoryErrors());
    }

    [Fact]
    public async Task LimitThatHasAllTheRoom_KeepsItsKeysThroughAnEdit_AndGivesThemBackAtAReset()
    {
        var users = (int)Room.LimitKeys;
        await CallEachAsync(Publish(Daily("quota", 1))[0], users);

        var edited = Publish(Daily("quota", 1) with { MaxKeys = 200_000 })[0];
        Assert.Equal((users, 0), (edited.Keys, await CallEachAsync(edited, users)));

        edited.Clear();
        Assert.Equal(users, await CallEachAsync(edited, users));
    }

    [Fact]
    public void Publish_ManyLimitsKeyedByRoute_CompilesTheRoutesOnce()
    {
        ImmutableArray<ServiceRouteHttpMatch> routes =
            [.. Enumerable.Range(0, 1000).Select(i => new ServiceRouteHttpMatch { PathPrefix = $"/{i}" })];

        Assert.InRange(Allocated(100, routes) - Allocated(100, []), 0, 2 * Allocated(1, routes));

        long Allocated(int limits, ImmutableArray<ServiceRouteHttpMatch> known)
        {
            var rules = Enumerable.Range(0, limits).Select(i => Daily($"quota-{i}", 1) with { Key = ["route"] });
            var policy = new RateLimitPolicy { Limits = [.. rules], Routes = known };
            Publish(policy);
            var before = GC.GetAllocatedBytesForCurrentThread();
            Publish(policy with { Instances = 2 });
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }
    }

    private static RateLimitRule Daily(string name, int quota) =>
        new() { Name = name, Limit = quota, Window = TimeSpan.FromDays(1), Mode = "local", Key = ["header:x-user"] };

    private static async Task<int> CallEachAsync(LimitState limit, int users, string prefix = "user")
    {
        var passed = 0;
        for (var user = 0; user < users; user++)
        {
            passed += await CallAsync(limit, $"{prefix}-{user}", times: 1);
        }

        return passed;
    }

    private static async Task<int> CallAsync(LimitState limit, string key, int times)
    {
        var passed = 0;
        for (var i = 0; i < times; i++)
        {
            passed += (await limit.TakeAsync(key, 1)).IsPassed ? 1 : 0;
        }

        return passed;
    }

    private LimitState[] Publish(params RateLimitRule[] rules) => Publish(new RateLimitPolicy { Limits = [.. rules], Instances = 1 });

    private LimitState[] Publish(RateLimitPolicy policy)
    {
        _limiter.Publish(ImmutableDictionary<string, RateLimitPolicy>.Empty.Add("api", policy));
        return [.. _limiter.Services["api"].All];
    }

    private void Tick(int seconds)
    {
        for (var i = 0; i < seconds; i++)
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            _limiter.Sweep();
        }
    }
}
