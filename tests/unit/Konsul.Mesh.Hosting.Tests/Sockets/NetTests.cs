using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Net;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Hosting.Tests.Sockets;

public sealed class NetTests
{
    private static readonly IPEndPoint[] Endpoints = [new(IPAddress.Loopback, 0), new(IPAddress.Loopback, 1), new(IPAddress.Loopback, 2)];

    [Fact]
    public async Task Race_FirstHangsAndSecondFails_ThirdWinsAndALateConnectionIsClosed()
    {
        var (hanging, late, winner) = (new TaskCompletionSource<MemoryStream>(), new MemoryStream(), new MemoryStream());
        Task<MemoryStream>[] attempts = [hanging.Task, Task.FromException<MemoryStream>(new SocketException()), Task.FromResult(winner)];

        Assert.Same(winner, await HappyEyeballs.RaceAsync(Endpoints, (to, _) => attempts[to.Port], TimeProvider.System, default));

        hanging.SetResult(late);
        await Eventually.HoldsAsync("the loser is closed", () => Task.FromResult(!late.CanRead));
        Assert.True(winner.CanRead);
    }

    [Fact]
    public Task Race_AllFail_Throws() => Assert.ThrowsAsync<SocketException>(
        () => HappyEyeballs.RaceAsync(Endpoints, (_, _) => Task.FromException<Socket>(new SocketException()), TimeProvider.System, default));

    [Fact]
    public async Task TcpOptions_RejectedByTheKernel_LeaveTheSocketConnected()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var socket = await HappyEyeballs.ConnectAsync("localhost", ((IPEndPoint)listener.LocalEndpoint).Port, default);

        Assert.False(TcpOptions.TryCongestionControl(socket.SafeHandle, ""u8));
        TcpOptions.UserTimeout(socket, -1);

        Assert.True(socket.Connected);
        Assert.True(socket.NoDelay);
    }

    [Fact]
    public void DescriptorGuard_NearTheLimit_AdmitsAFewPerListenerAndThenNone()
    {
        var guard = new DescriptorGuard(1024);
        var handles = Enumerable.Range(0, 1024).Select(n => new SafeSocketHandle(n, ownsHandle: false)).ToList();

        Assert.Equal(768 + 25, handles.Count(guard.Admits));
        Assert.True(new DescriptorGuard(1024).Admits(handles[800]));
        Assert.False(new DescriptorGuard(1024).Admits(handles[896]));
        handles[770].Dispose();
        Assert.True(guard.Admits(handles[800]));
    }
}
