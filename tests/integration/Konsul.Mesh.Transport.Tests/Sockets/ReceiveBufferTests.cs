using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Transport.Tests.Sockets;

public sealed class ReceiveBufferTests : IDisposable
{
    private const int MiB = 1024 * 1024;
    private const int SolSocket = 1;
    private const int SoBufferLock = 72;

    private readonly BufferBudget _budget = new();
    private readonly List<Connection> _connections = [];

    public ReceiveBufferTests()
    {
        var canLock = OperatingSystem.IsLinux() && Environment.OSVersion.Version >= new Version(5, 15);
        Assert.SkipUnless(canLock, "SO_BUF_LOCK needs Linux 5.15.");
        _budget.Resize(64 * MiB, otherBytes: 24 * MiB);
    }

    [Fact]
    public void GrownBuffers_TogetherAboveTheMemoryLimit_ShareTheAllowance()
    {
        var connections = OpenGrown(100);
        Assert.True(connections.Sum(c => c.Capacity) > _budget.MemoryLimit);

        Sample(connections, isIdle: false);

        var growth = connections.Sum(c => c.Capacity - ReceiveBuffer.DefaultSize);
        Assert.InRange(growth, _budget.ReceiveAllowance / 4, _budget.ReceiveAllowance * 3 / 2);
        Assert.Equal(growth, _budget.ReceiveGrowth);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void GrownBuffer_WithAmpleMemory_IsLeftToTheKernel(bool isIdle)
    {
        var connection = OpenGrown(1)[0];
        var tuned = connection.Capacity;

        Sample([connection], isIdle);

        Assert.Equal((tuned, true), (connection.Capacity, connection.IsAutotuned));
    }

    [Fact]
    public void IdleBuffers_LeaveRoomForABusyOne()
    {
        Sample(OpenGrown(100), isIdle: true);
        var busy = OpenGrown(1)[0];
        var tuned = busy.Capacity;

        Sample([busy], isIdle: false);

        Assert.Equal((tuned, true), (busy.Capacity, busy.IsAutotuned));
    }

    [Fact]
    public void CappedBuffer_OnceTheOthersHaveClosed_GrowsAgainAndReportsSingleBytes()
    {
        var connections = OpenGrown(100);
        Sample(connections, isIdle: false);
        var last = connections[^1];
        Assert.False(last.IsAutotuned);
        Assert.True(last.Capacity < MiB / 2);

        connections[..^1].ForEach(c => c.Buffer.OnClosed());
        Sample([last], isIdle: false);

        Assert.True(last.IsAutotuned);
        Assert.True(last.Capacity >= MiB / 2);
        last.Peer.Send([1]);
        Assert.True(last.Own.Poll(TimeSpan.FromSeconds(30), SelectMode.SelectRead));
    }

    [Fact]
    public void BufferThatIsAlwaysRead_IsNeitherCountedNorCapped()
    {
        var connections = OpenGrown(100);
        connections.ForEach(c => c.Buffer.IsAlwaysRead = true);

        Sample(connections, isIdle: false);

        Assert.Equal(0, _budget.ReceiveGrowth);
        Assert.All(connections, c => Assert.True(c.IsAutotuned));
    }

    [Fact]
    public void ClosedSocket_SampledOnceMore_CountsNothing()
    {
        var connection = OpenGrown(1)[0];
        Sample([connection], isIdle: false);
        Assert.NotEqual(0, _budget.ReceiveGrowth);

        connection.Buffer.OnClosed();
        Sample([connection], isIdle: false);

        Assert.Equal(0, _budget.ReceiveGrowth);
    }

    [Fact]
    public void FullBuffer_StopsGrowingWhileTheBudgetIsConstrained()
    {
        var connection = OpenGrown(1)[0];
        _budget.AddHeld(_budget.Size);
        connection.Buffer.Adjust(unread: connection.Capacity, connection.Capacity, isIdle: false);
        Assert.False(connection.IsAutotuned);

        _budget.AddHeld(-_budget.Size);
        Sample([connection], isIdle: false);

        Assert.True(connection.IsAutotuned);
    }

    public void Dispose() => _connections.ForEach(c => c.Dispose());

    /// <summary>Several rounds, as the monitor makes, in which the shares converge.</summary>
    private static void Sample(List<Connection> connections, bool isIdle)
    {
        for (var round = 0; round < 10; round++)
        {
            connections.ForEach(c => c.Buffer.Adjust(unread: 0, c.Capacity, isIdle));
        }
    }

    /// <summary>Connections whose receive buffers have at least 1 MiB and are still autotuned, as after a fast transfer.</summary>
    private List<Connection> OpenGrown(int count)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        for (var i = 0; i < count; i++)
        {
            var peer = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            peer.Connect(listener.LocalEndpoint);
            var own = listener.AcceptSocket();
            own.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReceiveLowWater, MiB);
            own.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReceiveLowWater, 1);
            _connections.Add(new Connection(own, peer, new ReceiveBuffer(SocketStream.Wrap(own, _budget), _budget)));
        }

        return _connections[^count..];
    }

    private sealed record Connection(Socket Own, Socket Peer, ReceiveBuffer Buffer) : IDisposable
    {
        public int Capacity => Own.ReceiveBufferSize;

        public bool IsAutotuned
        {
            get
            {
                Span<byte> locks = stackalloc byte[sizeof(int)];
                Own.GetRawSocketOption(SolSocket, SoBufferLock, locks);
                return BitConverter.ToInt32(locks) == 0;
            }
        }

        public void Dispose()
        {
            Own.Dispose();
            Peer.Dispose();
        }
    }
}
