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
    private readonly SocketTransport _sockets;
    private readonly ListenerState _listener;

    public AcceptLoopTests()
    {
        Assert.SkipUnless(EventLoops.AreSupported, "Event loops need Linux.");
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        socket.Listen(_options.ListenBacklog);

        var (buffers, bounds) = (_options.Buffers, new MeshMetrics(_registry).Bounds);
        var collector = Collector.HostOwned(buffers.Pool, TimeProvider.System);
        _sockets = SocketTransport.Create(new EventLoopOptions { Count = 1 }, buffers, NullLogger.Instance);
        _listener = new ListenerState(
            socket, new ListenerModel("test", "web", ServiceProtocol.Tcp, null, null), _options, _sockets, new PendingConnections(),
            new MemoryLimiter(long.MaxValue, collector, buffers.Pool), new ConnectionMemory(buffers, bounds),
            bounds, TimeProvider.System, NullLogger.Instance);
    }

    public async ValueTask DisposeAsync()
    {
        _clients.ForEach(client => client.Dispose());
        _listener.Stop();
        await _listener.Accepting;
        await _sockets.DisposeAsync();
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
            _clients.Add(new TcpClient("127.0.0.1", _listener.Address.Port));
        }

        await Eventually.TrueAsync(() => handler.Turns.Count == Crowd, () => handler.Turns.Count);

        var mostInOneTurn = handler.Turns.CountBy(turn => turn).Max(turn => turn.Value);
        Assert.InRange(mostInOneTurn, 1, 20);
    }

    private sealed class RecordingHandler : IConnectionHandler
    {
        public ConcurrentQueue<int> Turns { get; } = new();

        public bool BeginsOnLoop => true;

        public Task HandleAsync(ListenerState listener, SocketStream client, PendingConnections.Entry pending)
        {
            Turns.Enqueue(EventLoop.Current?.Turn ?? 0);
            return Task.CompletedTask;
        }
    }
}
