using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Mux;

namespace Konsul.Mesh.Transport.Tests.Mux;

/// <summary>Both ends of a link over loopback.</summary>
internal sealed class TestLink : IAsyncDisposable
{
    private readonly Channel<MuxStream> _accepted = Channel.CreateUnbounded<MuxStream>();
    private readonly Task _running;

    private TestLink(Stream caller, Stream called, MuxOptions options)
    {
        Caller = new MuxConnection(caller, options, TimeProvider.System) { Leaving = () => WasAsked.TrySetResult() };
        Called = new MuxConnection(called, options, TimeProvider.System, s => _accepted.Writer.TryWrite(s));
        CallerOver = Caller.RunAsync();
        CalledOver = Called.RunAsync();
        _running = Task.WhenAll(CallerOver, CalledOver);
    }

    public MuxConnection Caller { get; }

    public MuxConnection Called { get; }

    public Task CallerOver { get; }

    public Task CalledOver { get; }

    /// <summary>Whether the caller was asked to open no more.</summary>
    public TaskCompletionSource WasAsked { get; } = new();

    public static async Task<TestLink> StartAsync(MuxOptions? options = null)
    {
        var (caller, called) = await ConnectAsync();
        return new TestLink(caller, called, options ?? new MuxOptions(new BufferBudget()));
    }

    public static async Task<(Stream Caller, Stream Called)> ConnectAsync()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var client = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await client.ConnectAsync(listener.LocalEndpoint);
        var server = await listener.AcceptSocketAsync();
        server.NoDelay = true;
        return (new NetworkStream(client, ownsSocket: true), new NetworkStream(server, ownsSocket: true));
    }

    /// <summary>A stream as both ends have it.</summary>
    public async Task<(MuxStream Caller, MuxStream Called)> OpenAsync()
    {
        var caller = Caller.TryOpen() ?? throw new InvalidOperationException("The link takes no more streams.");
        await caller.WriteAsync("x"u8.ToArray());
        var called = await _accepted.Reader.ReadAsync().AsTask().WaitAsync(TimeSpan.FromSeconds(30));
        Assert.Equal(1, await called.ReadAsync(new byte[10]));
        return (caller, called);
    }

    public async ValueTask DisposeAsync()
    {
        Caller.Dispose();
        Called.Dispose();
        await _running.WaitAsync(TimeSpan.FromSeconds(30));
    }
}
