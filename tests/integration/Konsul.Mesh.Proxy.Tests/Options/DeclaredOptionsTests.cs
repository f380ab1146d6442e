using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Tests.Options;

public sealed class DeclaredOptionsTests
{
    [Theory]
    [InlineData("sidecar --service web --service-port 1 --redis localhost:1 --redis-tls")]
    [InlineData("gateway --kind ingress --service in --redis localhost:1 --redis-tls")]
    public void EveryOption_IsRead(string line)
    {
        var environment = new ProcessEnvironment(line.Split(' '), new Dictionary<string, string>(), Stream.Null, Stream.Null);

        var unread = OptionReads.Unread(ProxySchema.Create().Parse(environment).Values!, v => SidecarOptions.From(v));

        // The program reads this one, to decide whether a proxy runs at all.
        Assert.Equal([ProxySchema.PrepareHostOption], unread);
    }
}
