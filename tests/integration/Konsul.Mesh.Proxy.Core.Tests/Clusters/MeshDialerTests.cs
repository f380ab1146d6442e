using System.Net;
using System.Net.Security;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.Tests.Http.Http1;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;
using Konsul.Mesh.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Proxy.Core.Tests.Clusters;

public sealed class MeshDialerTests
{
    /// <summary>Otherwise each response from an app without a sidecar costs a thread switch, and is sent without batching.</summary>
    [Fact]
    public async Task Dial_AnAppWithoutASidecar_KeepsItsResponsesOnTheEventLoop()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only Linux has event loops.");
        using var app = RawApp.Responding("");
        await using var sockets = SocketTransport.Create(new EventLoopOptions { Count = 1 }, new BufferBudget(), NullLogger.Instance);
        var dialer = new MeshDialer(sockets, TimeSpan.FromSeconds(1), TimeProvider.System);
        var target = new PeerTarget(new IPEndPoint(IPAddress.Loopback, app.Port), "", null!, TimeSpan.FromSeconds(30), new OutsideRules());

        await using var stream = await dialer.DialAsync(
            target, null!, SslApplicationProtocol.Http11, preferred: null, TestContext.Current.CancellationToken);

        Assert.True(Assert.IsType<LoopStream>(stream).StaysOnLoop);
    }
}
