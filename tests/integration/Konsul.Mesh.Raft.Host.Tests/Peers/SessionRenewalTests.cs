using System.Net;
using Konsul.Mesh.Raft.Host.Peers.Handshake;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Raft.Host.Tests.Peers;

public sealed class SessionRenewalTests
{
    [Theory]
    [InlineData(1, 10)]
    [InlineData(10, 1)]
    public async Task EitherCertificateWillExpire_TheConnectionsAreReplaced_WithoutAWarning(int dialerHours, int listenerHours)
    {
        using var certs = new CertFactory();
        var network = new MemoryNetwork();
        var time = new SteppedTimeProvider(TimeProvider.System);
        await using var one = PeerNode.Start(1, network.At(IPAddress.Loopback), Identity(certs, 1, dialerHours), time);
        await using var two = PeerNode.Start(2, network.At(IPAddress.Loopback), Identity(certs, 2, listenerHours));
        await ConnectAsync(one, two);

        time.Offset = TimeSpan.FromMinutes(58);

        await one.HoldsAsync("both streams are replaced", n => network.Links.Count == 4 && n.Handler.Unreachable == 2);
        await ConnectAsync(one, two);
        Assert.Empty(one.Handler.Lost);
        Assert.Empty(two.Handler.Lost);
        Assert.DoesNotContain("is down", one.Log.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task TheNewConnectionCannotBeMade_TheOldOneStaysUntilItCan()
    {
        using var certs = new CertFactory();
        var network = new MemoryNetwork();
        var time = new SteppedTimeProvider(TimeProvider.System);
        await using var one = PeerNode.Start(1, network.At(IPAddress.Loopback), TestIdentity.Of(certs, 1), time);
        await using var two = PeerNode.Start(2, network.At(IPAddress.Loopback), TestIdentity.Of(certs, 2), time);
        await ConnectAsync(one, two);
        network.Blocked[two.Transport.LocalEndPoint] = true;

        time.Offset = TimeSpan.FromMinutes(58);
        one.Transport.Recheck();
        two.Transport.Recheck();

        await one.HoldsAsync("both streams have tried", _ => network.Refusals >= 2);
        Assert.Equal(0, one.Handler.Unreachable);
        await ConnectAsync(one, two);

        network.Blocked.Clear();
        time.Offset += TimeSpan.FromSeconds(5);
        await one.HoldsAsync("both streams are replaced", n => network.Links.Count == 4 && n.Handler.Unreachable == 2);
    }

    [Fact]
    public void Renewal_OfConnections_IsSpreadOverTheEndOfTheLifetime_AndHappensOnce()
    {
        using var certs = new CertFactory();
        var issued = DateTimeOffset.FromUnixTimeSeconds(DateTimeOffset.UtcNow.ToUnixTimeSeconds());
        using var leaf = certs.Leaf(TestIdentity.Shape(certs, 1) with { NotBefore = issued, NotAfter = issued.AddMinutes(100) });

        var minutes = Enumerable.Range(0, 100).Select(_ => (SessionRenewal.DrawTime(leaf, issued)!.Value - issued).TotalMinutes).ToList();

        Assert.All(minutes, minute => Assert.InRange(minute, 80, 95));
        Assert.True(minutes.Distinct().Count() > 10);
        Assert.Null(SessionRenewal.DrawTime(leaf, issued.AddMinutes(81)));
    }

    private static TestIdentity Identity(CertFactory certs, ulong node, int hours) =>
        new(certs, certs.Leaf(TestIdentity.Shape(certs, node) with { NotAfter = DateTimeOffset.UtcNow.AddHours(hours) }));

    /// <summary>Gets one message through on each stream.</summary>
    private static Task ConnectAsync(PeerNode from, PeerNode to)
    {
        var expected = to.Handler.Messages.Count + 2;
        from.SetPeers(to);
        from.Send(to, PeerNode.Heartbeat());
        from.Send(to, PeerNode.Append(1, bytes: 100));
        return to.HoldsAsync("both streams deliver", n => n.Handler.Messages.Count == expected);
    }
}
