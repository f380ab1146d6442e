using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Inbound;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.Tcp;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Identity;

public sealed class RenewalTests
{
    private readonly CertFactory _certs = new();

    /// <summary>The server's clock. It is ahead, so that certificates with seconds left on it do not expire for the client.</summary>
    private readonly ManualTimeProvider _time = new(TimeProvider.System.GetUtcNow().AddHours(1));

    /// <summary>The second instance has the same identity and even the same key, as a thief would, but cannot renew.</summary>
    [Theory]
    [InlineData("kmux", "expiry")]
    [InlineData("kmux gateway", "deny")]
    [InlineData("tls", "root")]
    [InlineData("kmux upgrade", "expiry")]
    public async Task Connection_WhoseLeafWasRenewed_SurvivesWhileThePeerIsAuthorized(string kind, string end)
    {
        await using var path = await TcpPath.StartAsync(_certs, kind, _time);
        var first = ShortLived(seconds: 3);
        path.Web.Identity.Set(first);
        var (client, server) = await path.ConnectAsync();
        using var owned = client;
        using var accepted = server;
        var alpn = kind.Contains("upgrade", StringComparison.Ordinal) ? "kmux/1" : "konsul-tcp/1";
        await using var stale = await TlsPeer.ConnectAsync(path.Api.InboundPort, first, alpn);
        await Eventually.TrueAsync(() => path.Api.Engine.Describe().InboundConnections == 2, () => "the second instance is not connected");

        for (var i = 0; i < 2; i++)
        {
            path.Web.Identity.Set(ShortLived(seconds: 7));
            await Eventually.TrueAsync(() => !path.Web.Engine.HasUnannouncedRenewals, () => "the renewal was not acknowledged");
            _time.Advance(TimeSpan.FromSeconds(4));
            await TcpPath.PassAsync(client, server, "ping");
            await TcpPath.PassAsync(server, client, "pong");
        }

        await Eventually.TrueAsync(() => path.Api.Engine.Describe().InboundConnections == 1, () => "the second instance is still there");
        using var successor = _certs.Impostor();
        await path.Api.MustApplyAsync(s => end switch
        {
            "deny" => s with { Intentions = Sidecar.Policy("api", IntentionAction.Deny) },
            "root" => s with { TrustBundle = successor.Bundle },
            _ => s,
        });
        _time.Advance(TimeSpan.FromSeconds(end == "expiry" ? 4 : 1));
        Assert.Equal("", (await TcpPath.ReadToEndAsync(client)).Text);
    }

    [Theory]
    [InlineData("valid", true)]
    [InlineData("other service", false)]
    [InlineData("other connection", false)]
    [InlineData("untrusted", false)]
    [InlineData("expired", false)]
    [InlineData("forged", false)]
    [InlineData("truncated", false)]
    public async Task Announcement_ExtendsASessionOnlyWhenValid(string kind, bool extends)
    {
        var handshake = new PeerCertificateValidator(_certs.Bundle, SvidUsage.Client, null, _time);
        Assert.True(handshake.Validate(this, ShortLived(seconds: 3).Leaf, null, default));
        var session = new PeerSession(handshake, connectionId: 7);
        using var own = new IdentityState(new StaticIdentitySource(_certs.Identity("api")));
        var server = new RenewalServer(own, Sidecar.LongTimeouts, _time);
        server.Add(session);
        using var impostor = _certs.Impostor();
        var identity = kind switch
        {
            "other service" => _certs.Identity("billing"),
            "untrusted" => impostor.Identity("web"),
            "expired" => _certs.Identity(_certs.Id("web"), _certs.ExpiredLeaf(_certs.Id("web"))),
            _ => _certs.Identity("web"),
        };
        var message = RenewalMessage.Encode(identity, [kind is "other connection" or "forged" ? 8u : 7u]);
        if (kind == "forged")
        {
            message[message.AsSpan().IndexOf(new byte[] { 0, 0, 0, 8 }) + 3] = 7;
        }

        using var stream = new MemoryStream();
        stream.Write(kind == "truncated" ? message[..^1] : message);
        stream.Position = 0;
        await server.ServeAsync(stream);

        Assert.True(session.IsValid(_certs.Bundle, _time.GetUtcNow()));
        Assert.Equal(extends, session.IsValid(_certs.Bundle, _time.GetUtcNow().AddHours(2)));
    }

    private WorkloadIdentity ShortLived(int seconds) => _certs.Identity(
        _certs.Id("web"), _certs.Leaf(new LeafShape { Uris = [$"{_certs.Id("web")}"], NotAfter = _time.GetUtcNow().AddSeconds(seconds) }));
}
