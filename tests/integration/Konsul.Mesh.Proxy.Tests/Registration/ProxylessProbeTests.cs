using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Proxy.Sidecar.Registration;

namespace Konsul.Mesh.Proxy.Tests.Registration;

public sealed class ProxylessProbeTests
{
    [Fact]
    public async Task Server_ThatClosesOneConnection_IsHealthy()
    {
        using var app = new TcpListener(IPAddress.Loopback, 0);
        app.Start();
        var port = ((IPEndPoint)app.LocalEndpoint).Port;
        var service = new ServiceOptions("api", null, port, null, "auto", []);
        var probe = new ProxylessProbe(service, HostAddress.Configured("127.0.0.1"), hasServer: () => true, new HandshakeProbe(() => null));

        var checking = probe.CheckAsync(port, TimeProvider.System, default);
        (await app.AcceptSocketAsync()).Dispose();

        Assert.Null(await checking);
    }
}
