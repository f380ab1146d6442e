using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Metrics;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Proxy.Core.Tests.Listeners;

public sealed class AcceptLoopTests : IAsyncDisposable
{
    private readonly ProxyEngineOptions _options = new();
    private readonly MetricRegistry _registry = new(TimeProvider.System);
    private readonly List<TcpClient> _clients = [];
    private readonly TlsBackpressure _handshakes;
    private readonly SocketTransport _sockets;
    private readonly ListenerState _listener;

    public AcceptLoopTests()
    {
        Assert.SkipUnless(EventLoops.AreSupported, "Event loops need Linux.");
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        socket.Listen(_options.ListenBacklog);

        var (buffers, bounds) = (_options.Buffers, new MeshMetrics(_registry).Bounds);
        _handshakes = new TlsBackpressure(buffers, TimeProvider.System);
        _sockets = SocketTransport.Create(new EventLoopOptions { Count = 1 }, buffers, NullLogger.Instance);
        _listener = new ListenerState(
            socket, new ListenerModel("test", "web", ServiceProtocol.Tcp, null, null), _options, _sockets, new PendingConnections(),
            new MemoryLimiter(long.MaxValue, _options.ProcessMemory, buffers.Pool), new ConnectionMemory(buffers, _handshakes, bounds),
            bounds, TimeProvider.System, NullLogger.Instance);
    }

    public async ValueTask DisposeAsync()
    {
        _clients.ForEach(client => client.Dispose());
        _listener.Stop();
        await _listener.Accepting;
        await _sockets.DisposeAsync();
        _handshakes.Dispose();
        _registry.Dispose();
    }

    [Fact]
    public async Task Burst_IsAcceptedOverManyTurnsOfTheLoop()
    {
        const int Crowd = 120;
        var handler = new RecordingHandler();
        _listener.Start(handler);

        // The whole crowd arrives while the loop is busy with this.
        await _sockets.SwitchToLoop(0);
        while (_clients.Count < Crowd)
        {
            Connect();
        }

        await Eventually.TrueAsync(() => handler.Served.Count == Crowd, () => handler.Served.Count);

        var mostInOneTurn = handler.Served.CountBy(served => served.Turn).Max(turn => turn.Value);
        Assert.InRange(mostInOneTurn, 1, 20);
    }

    [Fact]
    public async Task DeferredAccept_TakesAClientThatSpeaksBeforeAnEarlierSilentOne()
    {
        var handler = new RecordingHandler { DefersAccept = true };
        _listener.Start(handler);

        var silent = Connect();
        var speaker = Connect();
        await speaker.GetStream().WriteAsync("x"u8.ToArray());
        await Eventually.TrueAsync(() => !handler.Served.IsEmpty, () => _listener.Accepted);
        await silent.GetStream().WriteAsync("x"u8.ToArray());
        await Eventually.TrueAsync(() => handler.Served.Count == 2, () => _listener.Accepted);

        Assert.Equal([PortOf(speaker), PortOf(silent)], handler.Served.Select(served => served.Port));

        static int PortOf(TcpClient client) => ((IPEndPoint)client.Client.LocalEndPoint!).Port;
    }

    private TcpClient Connect()
    {
        _clients.Add(new TcpClient("127.0.0.1", _listener.Address.Port));
        return _clients[^1];
    }

    private sealed class RecordingHandler : IConnectionHandler
    {
        public ConcurrentQueue<(int Port, long Turn)> Served { get; } = new();

        public bool BeginsOnLoop => true;

        public bool DefersAccept { get; init; }

        public Task HandleAsync(ListenerState listener, SocketStream client, PendingConnections.Entry pending)
        {
            Served.Enqueue((((IPEndPoint)client.RemoteEndPoint!).Port, EventLoop.Current?.Turn ?? 0));
            return Task.CompletedTask;
        }
    }
}
