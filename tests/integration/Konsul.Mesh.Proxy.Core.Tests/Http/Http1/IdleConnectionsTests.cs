using System.Net;
using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Sockets;

namespace Konsul.Mesh.Proxy.Core.Tests.Http.Http1;

public sealed class IdleConnectionsTests : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);
    private readonly ManualTimeProvider _time = new();
    private readonly BufferBudget _budget = new();
    private readonly IdleConnections _idle;

    public IdleConnectionsTests() => _idle = new IdleConnections(max: 10, Timeout, _time);

    public void Dispose() => _idle.Dispose();

    [Fact]
    public void Newcomer_InABurst_LeavesAnEstablishedClientItsConnection()
    {
        var other = Put(hasEstablishedClient: false);
        var established = Put(hasEstablishedClient: true);

        Assert.Same(other, Take(sparesEstablished: true));
        Assert.Null(Take(sparesEstablished: true));
        Assert.Same(established, Take(sparesEstablished: false));
    }

    [Fact]
    public void Newcomer_InABurst_TakesAConnectionThatItsClientHasLeftAlone()
    {
        var established = Put(hasEstablishedClient: true);

        _time.Advance(TimeSpan.FromSeconds(1));

        Assert.Same(established, Take(sparesEstablished: true));
    }

    private Http1Connection Put(bool hasEstablishedClient)
    {
        var address = new IPEndPoint(IPAddress.Loopback, 1);
        var (own, _) = MemorySocket.CreatePair(address, address, _budget);
        var connection = new Http1Connection(own, maxHeadBytes: 1024, _budget.Pool) { HasEstablishedClient = hasEstablishedClient };
        _idle.Put(connection);
        return connection;
    }

    private Http1Connection? Take(bool sparesEstablished) =>
        _idle.TryTake(Timeout, home: null, out var connection, sparesEstablished) ? connection : null;
}
