using Grpc.Core;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.Wire.Streaming;
using Konsul.Mesh.Wire.V1;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Proxy.Tests.Control;

public sealed class StreamRebalancerTests
{
    [Theory]
    [InlineData("has room", true)]
    [InlineData("behind the same address", true)]
    [InlineData("full", false)]
    [InlineData("released", false)]
    [InlineData("unreachable", false)]
    [InlineData("none", false)]
    public async Task Move_LeavesOnlyForAServerWithRoom(string other, bool moves)
    {
        using var certificates = new CertFactory();
        await using var first = await FakeServer.StartAsync(certificates, traffic: new Load(hasRoom: false));
        await using var second = await FakeServer.StartAsync(certificates, traffic: other == "released" ? null : new Load(other != "full"));
        first.Resources = second.Resources = first.WebResources(1, 2, 3);
        using var relay = new FaultyRelay(first.Port);
        int[] ports = other is "none" or "behind the same address" ? [] : [other == "unreachable" ? FreePorts.Next() : second.Port];
        var (time, log) = (new ManualTimeProvider(), NullLogger.Instance);
        using var pool = new ServerPool(
            [.. ports.Append(relay.Port).Select(port => new HostPort("127.0.0.1", port))],
            new ServerTrust(certificates.Bundle, null, TimeProvider.System, log), null, time, log);
        var discovery = new DiscoveryClient(new() { Node = new(), Servers = pool.Addresses, Dial = pool.Dial, Apply = _ => default });
        discovery.TryRedirect(discovery.Server, relay.Address);
        using var stop = new CancellationTokenSource();
        var running = discovery.RunAsync(stop.Token);
        await Eventually.TrueAsync(() => discovery.State.Version > 0, () => discovery.State);
        var link = pool.Link(relay.Address);
        relay.Target = other == "behind the same address" ? second.Port : first.Port;

        Assert.Equal(moves, await new StreamRebalancer(pool, discovery, new ProxyNode(), time).MoveAsync(relay.Address, stop.Token));

        await Eventually.TrueAsync(() => second.ClientIds.IsEmpty != moves && discovery.State.Connected, () => discovery.State);
        Assert.Equal(moves, link != pool.Link(relay.Address));
        Assert.Single(first.ClientIds);
        await stop.CancelAsync();
        await running;
    }

    private sealed class Load(bool hasRoom) : Traffic.TrafficBase
    {
        public override async Task Report(
            IAsyncStreamReader<ProxyReport> requestStream, IServerStreamWriter<ReportControl> responseStream, ServerCallContext context)
        {
            while (await requestStream.MoveNext(context.CancellationToken))
                await responseStream.WriteAsync(new() { Keepalive = new() { HasLeader = true, HasRoom = hasRoom } });
        }
    }
}
