using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Mux;
using Konsul.Mesh.Transport.Sockets;
using Konsul.Mesh.Transport.Streams;
using Konsul.Mesh.Transport.Tests.Sockets;

namespace Konsul.Mesh.Transport.Tests.Mux;

/// <summary>One end of a link runs in an app, whose keepalive checks go on while it has no thread to read or write.</summary>
public sealed class StarvedLinkTests : IAsyncDisposable
{
    private static readonly TimeSpan CheckInterval = Keepalive.CheckInterval;

    /// <summary>The kernel's clock is real, so the tests have to outwait this.</summary>
    private static readonly TimeSpan PingAfter = TimeSpan.FromMilliseconds(50);

    private readonly ManualTimeProvider _time = new();
    private readonly TaskCompletionSource _threadsReturn = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private StarvedSocket _appSocket = null!;
    private StarvedSocket _peerSocket = null!;
    private MuxConnection? _app;
    private MuxConnection? _peer;

    public ValueTask DisposeAsync()
    {
        _app?.Dispose();
        _peer?.Dispose();
        _threadsReturn.TrySetResult();
        return ValueTask.CompletedTask;
    }

    [Theory]
    [InlineData(true, "reads")]
    [InlineData(true, "writes")]
    [InlineData(false, "reads")]
    [InlineData(false, "writes")]
    public async Task App_WithoutThreads_KeepsItsLinkToALivePeer(bool isCaller, string starved)
    {
        var (call, served) = await StartAsync(isCaller);
        if (starved == "reads")
        {
            _appSocket.ReadsResume = _threadsReturn.Task;
        }
        else
        {
            _appSocket.WritesResume = _threadsReturn.Task;
        }

        await CheckAsync();
        await Eventually.HoldsAsync("the PING or its reply waits", () => Task.FromResult(starved == "writes" || _appSocket.HasUnreadData));
        for (var i = 0; i < 3; i++)
        {
            await CheckAsync();
            Assert.Null(_app!.Failure);
        }

        _threadsReturn.SetResult();
        await served.WriteAsync("done"u8.ToArray());
        Assert.Equal(4, await call.ReadAsync(new byte[10]));
    }

    [Fact]
    public async Task Ping_WrittenJustBeforeACheck_MayBeAnsweredUntilTheNext()
    {
        var (call, _) = await StartAsync(isAppCaller: true);
        _peerSocket.ReadsResume = new TaskCompletionSource().Task;
        _appSocket.WritesResume = _threadsReturn.Task;
        var earlierWrites = _appSocket.WritesBegun;
        await call.WriteAsync("?"u8.ToArray());
        await Eventually.HoldsAsync("a flush waits", () => Task.FromResult(_appSocket.WritesBegun == earlierWrites + 1));
        await CheckAsync();

        _time.Advance(CheckInterval - TimeSpan.FromSeconds(1));
        _threadsReturn.SetResult();
        await Eventually.HoldsAsync("the PING leaves", () => Task.FromResult(_appSocket.WritesBegun == earlierWrites + 2));
        await CheckAsync();

        Assert.Null(_app!.Failure);
        await _time.AdvanceUntilAsync("the link closes", CheckInterval, () => _app.Failure is not null);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task App_WithThreads_ClosesItsLinkToAFrozenPeer(bool isCaller)
    {
        await StartAsync(isCaller);
        _peerSocket.ReadsResume = _threadsReturn.Task;

        await _time.AdvanceUntilAsync("the link closes", CheckInterval, () => _app!.Failure is not null);

        Assert.Equal(MuxCode.Lost, _app!.Failure);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Check_HeldUpBeforeItAsksTheKernel_KeepsTheLinkToAPausedApp(bool isInApp)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "TCP_INFO is Linux's");
        var (dialed, accepted) = await TestLink.ConnectAsync();
        await using var pausedApp = accepted;
        await using var socket = Wrap(dialed);
        var keepalive = new Keepalive(new MuxOptions(new BufferBudget()) { MayPause = isInApp, PingAfter = TimeSpan.Zero }, socket);
        Assert.Equal(Keepalive.Verdict.Ping, keepalive.Check(isFlushing: false, peerMayPause: true));
        await socket.WriteAsync("PING"u8.ToArray());
        await Eventually.HoldsAsync("the app's kernel acknowledges", () => Task.FromResult(TcpInfo.Of(socket).Backlog == 0));

        socket.OptionDelay = TimeSpan.FromMilliseconds(300);

        Assert.Equal(Keepalive.Verdict.Ping, keepalive.Check(isFlushing: false, peerMayPause: true));
    }

    private static async Task<(TlsStream Client, TlsStream Server)> HandshakeAsync(SocketStream clientSocket, SocketStream serverSocket)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=test", key, HashAlgorithmName.SHA256);
        using var certificate = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        var client = new TlsStream(clientSocket, clientSocket.Budget);
        var server = new TlsStream(serverSocket, serverSocket.Budget);
        var trusting = new SslClientAuthenticationOptions
        {
            TargetHost = "test",
            RemoteCertificateValidationCallback = (_, presented, _, _) => certificate.Equals(presented),
        };
        await Task.WhenAll(
            server.AuthenticateAsServerAsync(new SslServerAuthenticationOptions { ServerCertificate = certificate }),
            client.AuthenticateAsClientAsync(trusting));
        return (client, server);
    }

    private static StarvedSocket Wrap(Stream connection) => new(SocketStream.Wrap(((NetworkStream)connection).Socket, new BufferBudget()));

    private async Task CheckAsync()
    {
        await Task.Delay(2 * PingAfter);
        await _time.FireAsync(CheckInterval);
    }

    /// <returns>Both ends of an open stream. The peer's clock stands still, so only the app's end sends a PING.</returns>
    private async Task<(MuxStream Call, MuxStream Served)> StartAsync(bool isAppCaller)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "TCP_INFO is Linux's");
        var (dialed, accepted) = await TestLink.ConnectAsync();
        var callerSocket = Wrap(dialed);
        var calledSocket = Wrap(accepted);
        var (client, server) = await HandshakeAsync(callerSocket, calledSocket);
        var inApp = new MuxOptions(new BufferBudget()) { MayPause = true, PingAfter = PingAfter, TransportTime = _time };
        var inSidecar = new MuxOptions(new BufferBudget()) { TransportTime = new ManualTimeProvider() };
        var opened = new TaskCompletionSource<MuxStream>(TaskCreationOptions.RunContinuationsAsynchronously);
        var caller = new MuxConnection(client, isAppCaller ? inApp : inSidecar, TimeProvider.System);
        var called = new MuxConnection(server, isAppCaller ? inSidecar : inApp, TimeProvider.System, opened.SetResult);
        (_app, _peer) = isAppCaller ? (caller, called) : (called, caller);
        (_appSocket, _peerSocket) = isAppCaller ? (callerSocket, calledSocket) : (calledSocket, callerSocket);
        _ = caller.RunAsync();
        _ = called.RunAsync();

        var call = caller.TryOpen()!;
        await call.WriteAsync("?"u8.ToArray());
        var served = await opened.Task.WaitAsync(Eventually.DefaultTimeout);
        Assert.Equal(1, await served.ReadAsync(new byte[10]));
        await served.WriteAsync("!"u8.ToArray());
        Assert.Equal(1, await call.ReadAsync(new byte[10]));
        await Eventually.HoldsAsync("both kernels are idle", () => Task.FromResult(IsIdle(callerSocket) && IsIdle(calledSocket)));
        return (call, served);

        static bool IsIdle(SocketStream socket) => TcpInfo.Of(socket).Backlog == 0 && !socket.HasUnreadData;
    }
}
