using System.Net;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Server.Configuration;

namespace Konsul.Mesh.Server.Tests.Functional;

/// <summary>A server of dc1 and one of dc2 that knows it.</summary>
public sealed class TwoDatacenters : IAsyncLifetime
{
    internal TestServer Primary { get; private set; } = null!;

    internal TestServer Secondary { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        Primary = await TestServer.StartAsync(change: s => s with { Dns = DnsTests.Options });
        Secondary = await TestServer.StartAsync(change: s => SecondaryOf(Primary, s) with { Dns = DnsTests.Options with { Datacenter = "dc2" } });

        // Servers are ready before they have found each other.
        await Primary.UntilAsync("/v1/status/leader?dc=dc2", r => r.Status == HttpStatusCode.OK);
        await Secondary.UntilAsync("/v1/status/leader?dc=dc1", r => r.Status == HttpStatusCode.OK);
    }

    public async ValueTask DisposeAsync()
    {
        await Secondary.DisposeAsync();
        await Primary.DisposeAsync();
    }

    internal static ServerSettings SecondaryOf(TestServer primary, ServerSettings settings) => settings with
    {
        NodeName = "node-2",
        Datacenter = "dc2",
        PrimaryDatacenter = "dc1",
        RetryJoinWan = [new HostPort("127.0.0.1", primary.Server.GrpcPort)],
    };
}
