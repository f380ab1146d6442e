using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Sidecar.Joining;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Proxy.Tests;

public sealed class LocalListenersTests
{
    private readonly HostPort _address = new("127.0.0.1", FreePorts.Next());

    [Fact]
    public void GiveUp_AnotherSidecarTookThePort_OtherListenersContinue()
    {
        var byHost = new LocalListeners(_address, required: false, NullLogger.Instance);
        using var other = Take();

        var gaveUp = byHost.TryDropHostListener(ProxySnapshot.Empty);

        Assert.True(gaveUp);
        Assert.Empty(byHost.AddTo(ProxySnapshot.Empty).Outbound);
        Assert.False(byHost.TryDropHostListener(ProxySnapshot.Empty));
    }

    [Fact]
    public void GiveUp_AfterARefusedSnapshot_TheNextOneIsNotRefusedForTheSamePort()
    {
        var byHost = new LocalListeners(_address, required: false, NullLogger.Instance);
        var first = ProxySnapshot.Empty with { Version = 1 };
        Assert.Single(byHost.AddTo(first).Outbound);
        using var other = Take();

        Assert.True(byHost.TryDropHostListener(ProxySnapshot.Empty));

        Assert.Empty(byHost.AddTo(first with { Version = 2 }).Outbound);
    }

    [Fact]
    public void GiveUp_ExplicitAddress_IsKept()
    {
        var byHost = new LocalListeners(_address, required: true, NullLogger.Instance);
        using var other = Take();

        Assert.False(byHost.TryDropHostListener(ProxySnapshot.Empty));
        Assert.Single(byHost.AddTo(ProxySnapshot.Empty).Outbound);
    }

    [Fact]
    public void GiveUp_ListenerIsInForce_Stays()
    {
        var byHost = new LocalListeners(_address, required: false, NullLogger.Instance);
        var inForce = byHost.AddTo(ProxySnapshot.Empty);
        using var ourOwn = Take();

        Assert.False(byHost.TryDropHostListener(inForce));
    }

    private TcpListener Take()
    {
        var listener = new TcpListener(IPAddress.Loopback, _address.Port);
        listener.Start();
        return listener;
    }
}
