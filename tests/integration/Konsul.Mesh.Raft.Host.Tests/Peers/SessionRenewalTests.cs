using Konsul.Mesh.Raft.Host.Peers.Handshake;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Raft.Host.Tests.Peers;

public sealed class SessionRenewalTests
{
    [Fact]
    public async Task Recheck_BeforeThePeersCertificateExpires_ReplacesTheConnection()
    {
        using var certs = new CertFactory();
        var time = new SteppedTimeProvider(TimeProvider.System);
        await using var one = PeerNode.Start(1, identity: TestIdentity.Of(certs, 1), time: time);
        await using var two = PeerNode.Start(2, identity: TestIdentity.Of(certs, 2));
        one.SetPeers(two);
        one.Send(two, PeerNode.Heartbeat());
        await two.HoldsAsync("the stream is open", n => n.Handler.Messages.Count == 1);

        time.Offset = TimeSpan.FromMinutes(58);
        one.Transport.Recheck();

        await one.HoldsAsync("it is closed", n => n.Handler.Unreachable > 0);
        await Eventually.HoldsAsync("a new one is opened", () =>
        {
            one.Send(two, PeerNode.Heartbeat(7));
            return Task.FromResult(two.Handler.Messages.Any(m => m.Context == 7));
        });
        Assert.Empty(two.Handler.Lost);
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
}
