using System.Net.Sockets;

namespace Konsul.Mesh.TestKit.Tests;

public sealed class FreePortsTests
{
    [Fact]
    public void Next_Ports_AreDifferentAndKeptFromOtherProcesses()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Ports are kept by names that only Linux knows.");

        var ports = FreePorts.Next(20);

        Assert.Equal(20, ports.Distinct().Count());
        Assert.All(ports, port =>
        {
            using var other = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            Assert.Throws<SocketException>(() => other.Bind(FreePorts.ClaimOf(port)));
        });
    }
}
