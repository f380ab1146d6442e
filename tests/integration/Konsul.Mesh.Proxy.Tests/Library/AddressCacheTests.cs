using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.AspNetCore.Outbound;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Tests.Library;

public sealed class AddressCacheTests
{
    private static readonly IPAddress[] First = [IPAddress.Parse("192.0.2.1")];
    private static readonly IPAddress[] Second = [IPAddress.Parse("192.0.2.2")];

    private readonly ManualTimeProvider _time = new();
    private readonly AddressCache _cache;
    private Task<IPAddress[]> _answer = Task.FromResult(First);

    public AddressCacheTests() => _cache = new AddressCache(_ => _answer, _time);

    private static Task<IPAddress[]> Failure => Task.FromException<IPAddress[]>(new SocketException());

    [Fact]
    public async Task HostInUse_DoesNotWaitForDns_AndFollowsItsAnswer()
    {
        await GetAsync();
        var slow = new TaskCompletionSource<IPAddress[]>();
        _answer = slow.Task;
        _time.Advance(TimeSpan.FromSeconds(20));

        Assert.Equal(First, await GetAsync());

        slow.SetResult(Second);
        await Eventually.HoldsAsync("the address changes", async () => await GetAsync() == Second);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task IdleHost_IsLookedUpAgain_AndKeepsItsAddressIfThatFails(bool fails)
    {
        await GetAsync();
        _answer = fails ? Failure : Task.FromResult(Second);
        _time.Advance(TimeSpan.FromMinutes(2));

        Assert.Equal(fails ? First : Second, await GetAsync());
    }

    [Fact]
    public async Task Failure_IsNotRemembered()
    {
        _answer = Failure;
        Assert.IsType<SocketException>((await ResolveAsync(Timeout.InfiniteTimeSpan)).Failure);

        _answer = Task.FromResult(First);

        Assert.Equal(First, await GetAsync());
    }

    [Fact]
    public async Task IdleHost_WaitsOneSecondForASilentServer()
    {
        await GetAsync();
        _answer = new TaskCompletionSource<IPAddress[]>().Task;
        _time.Advance(TimeSpan.FromMinutes(2));

        var waiting = GetAsync();
        _time.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(First, await waiting);
    }

    [Fact]
    public async Task NewHost_WaitsNoLongerThanTheConnectTimeout()
    {
        _answer = new TaskCompletionSource<IPAddress[]>().Task;

        var waiting = ResolveAsync(TimeSpan.FromSeconds(2));
        _time.Advance(TimeSpan.FromSeconds(2));

        Assert.IsType<TimeoutException>((await Assert.ThrowsAsync<TaskCanceledException>(() => waiting)).InnerException);
    }

    private Task<Resolution> ResolveAsync(TimeSpan timeout) =>
        _cache.GetAsync("host.test", timeout, TestContext.Current.CancellationToken).AsTask();

    private async Task<IPAddress[]> GetAsync() => (await ResolveAsync(Timeout.InfiniteTimeSpan)).Addresses;
}
