using System.Net.Security;
using Konsul.Mesh.Raft.Host.Peers;

namespace Konsul.Mesh.Raft.Host.Tests.Peers;

public sealed class PeerErrorsTests
{
    [Fact]
    public async Task InvalidOperation_IsAConnectionEnd_OnlyIfTlsThrewIt()
    {
        await using var tls = new SslStream(new MemoryStream());
        var fromTls = await Assert.ThrowsAsync<InvalidOperationException>(async () => await tls.WriteAsync(new byte[1]));
        var other = Assert.Throws<InvalidOperationException>(() => new Queue<int>().Dequeue());

        // As under Native AOT.
        fromTls.Source = other.Source = "<unknown>";

        Assert.Equal((true, false), (PeerErrors.IsConnectionEnd(fromTls), PeerErrors.IsConnectionEnd(other)));
    }
}
