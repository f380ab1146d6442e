using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Google.Protobuf;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Tests;
using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.Server.Features.Peerings;
using Konsul.Mesh.State.Peerings;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.Wire.PeeringV1;

namespace Konsul.Mesh.Server.Tests.Features.Peerings;

/// <summary>A peer that holds a valid token and otherwise does as it likes.</summary>
public sealed class UntrustedPeerTests : IAsyncLifetime
{
    private PeeredMesh _mesh = null!;
    private ScriptedPeer _peer = null!;

    private TrustDomain OwnDomain => TrustDomain.ForCluster(_mesh.View.Ca!.ClusterId);

    public async ValueTask InitializeAsync() => _peer = await ScriptedPeer.JoinAsync(_mesh = await PeeredMesh.StartAsync(), "west");

    public ValueTask DisposeAsync()
    {
        _peer.Dispose();
        return _mesh.DisposeAsync();
    }

    [Fact]
    public async Task Roots_VouchOnlyForTheirOwnServices_AndOnlyWhereExported()
    {
        await using var app = await FakeApp.SayingAsync("served");
        using var north = await ScriptedPeer.JoinAsync(_mesh, "north");
        await Task.WhenAll(((string[])["*/*", "*/*@west", "*/*@north"]).Select(source => _mesh.SetIntentionAsync(source, "*", "allow")));
        await _mesh.ExportAsync("west", "api");
        var (api, db) = (await _mesh.AddSidecarAsync("api", app.Port), await _mesh.AddSidecarAsync("db", app.Port));
        var (sni, web) = (ServiceSni.ForService("api", "dc1", OwnDomain), _peer.Certs.Id("web"));

        Assert.True(await IsServedAsync(api, sni, _peer, web));
        Assert.False(await IsServedAsync(api, sni, _peer, SpiffeId.ForService(OwnDomain, "dc1", "web")));
        Assert.False(await IsServedAsync(api, sni, _peer, SpiffeId.ForServer(web.TrustDomain, "dc1")));
        Assert.False(await IsServedAsync(api, sni, north, north.Certs.Id("web")));
        Assert.False(await IsServedAsync(api, sni, north, web));
        Assert.False(await IsServedAsync(api, ServiceSni.ForPort(9090, sni), _peer, web));
        Assert.False(await IsServedAsync(api, $"admin.{sni}", _peer, web));
        Assert.False(await IsServedAsync(db, sni, _peer, web));
        Assert.False(await IsServedAsync(db, ServiceSni.ForService("db", "dc1", OwnDomain), _peer, web));

        for (var i = 0; i < 101; i++)
            Assert.True(await IsServedAsync(api, sni, _peer, _peer.Certs.Id($"caller{i}")));
        var metrics = await api.MetricsWithAsync("other@west");
        Assert.DoesNotContain("caller100", metrics);
    }

    [Fact]
    public async Task Establish_WithAnotherMeshsTrustDomain_IsRefused()
    {
        using var impostor = new ScriptedPeer(await _mesh.TokenAsync("north", _mesh.WanAddress));
        foreach (var domain in (string[])[$"{OwnDomain}", $"{_peer.Certs.TrustDomain}", $"x.{OwnDomain}", "konsul"])
        {
            impostor.Mesh.Bundle.TrustDomain = domain;
            Assert.Equal(400, (await Assert.ThrowsAsync<ApiException>(impostor.EstablishAsync)).Status);
        }

        Assert.Single(_mesh.View.Peerings.Bundles);
    }

    [Theory]
    [InlineData("trust domain")]
    [InlineData("invalid DER")]
    [InlineData("invalid service name")]
    [InlineData("an update of more than")]
    [InlineData("exports more than")]
    public async Task Update_ThatBreaksARule_EndsTheStream(string error)
    {
        IEnumerable<PeerUpdate> updates = error switch
        {
            "trust domain" => [new() { Mesh = _peer.Token.Mesh }],
            "invalid DER" => [new() { Mesh = new(_peer.Mesh) { Bundle = { Roots = { ByteString.CopyFromUtf8("x") } } } }],
            "invalid service name" => [new() { Services = { new SharedService { Name = "api@north" } } }],
            "an update of more than" => [new() { Services = { Services(2000) } }],
            _ => Services(ImportLimits.MaxServices + 1).Chunk(1000).Select(chunk => new PeerUpdate { Services = { chunk } }),
        };
        updates.ToList().ForEach(_peer.Send);

        _ = _peer.ExchangeAsync();

        await _mesh.UntilAsync("/v1/peering/west", $"FAILING.*{error}");
        Assert.True(Assert.Single(_mesh.View.Peerings.Bundles).HasSameRoots(_peer.Certs.Bundle with { Peer = "west" }));
        Assert.Equal(error == "exports more than" ? ImportLimits.MaxServices : 0, _mesh.View.Peerings.ImportedNames.Count());

        static IEnumerable<SharedService> Services(int count) =>
            Enumerable.Range(0, count).Select(i => new SharedService { Name = $"s{i}" });
    }

    [Fact]
    public async Task Import_WithInvalidEndpointsAndTheCallerAsItsGateway_HarmsNoProxy()
    {
        var port = FreePorts.Next();
        var web = await _mesh.AddSidecarAsync("web", FreePorts.Next(), "--upstream", $"api@west:{port}", "--log-level", "debug");
        var good = new Wire.V1.Endpoint { Id = "n/a", Address = "192.0.2.1", Port = 1, Weight = 1, Plaintext = true, DirectPort = 80 };
        Wire.V1.Endpoint[] bad = [good, new(good) { Id = "b", Weight = 0 }, new(good) { Id = "c", Identities = { "a,b" } }, new()];
        _peer.Send(new()
        {
            Mesh = new(_peer.Mesh) { Gateways = { "a b:1", "[::1", $"127.0.0.1:{port}" } },
            Services =
                { new SharedService { Name = "api", Protocol = (Wire.V1.Protocol)99, Endpoints = new() { Endpoints_ = { good, bad } } } },
        });

        _ = _peer.ExchangeAsync();

        await PeeredMesh.UntilAsync(async () => await PeeredMesh.CallAsync(port) + web.Log, "is this proxy's own");
        var endpoint = Assert.Single((await web.AdminJsonAsync("/config_dump"))["endpoints"]!.AsArray());
        Assert.False((bool)endpoint!["plaintext"]!);
    }

    [Fact]
    public async Task Gateway_ThatLeadsToAnotherServer_GetsNoRelays()
    {
        using var inside = new FaultyRelay(IPEndPoint.Parse(_mesh.WanAddress).Port);
        _peer.Send(new() { Mesh = new(_peer.Mesh) { Gateways = { inside.Address } } });

        _ = _peer.ExchangeAsync();

        await Eventually.TrueAsync(() => inside.Connections > 1, () => "the address was not checked twice");
        Assert.Empty(_mesh.View.Peerings.Find("west")!.VerifiedGateways);
    }

    [Fact]
    public async Task Rotation_WaitsUntilThePeerHasTheRoot()
    {
        _ = _peer.ExchangeAsync();
        var old = _mesh.View.Ca!.Active.Id;
        await _mesh.Acl.MustAsync("PUT", "/v1/connect/ca/rotation", "{}");

        // Heartbeats count the time in which a rotation without peers ends.
        await Eventually.TrueAsync(() => _peer.Received.SkipWhile(u => u.Mesh?.Bundle.Roots.Count != 2).Count() > 6, () => "no new root");
        Assert.Equal(old, _mesh.View.Ca.Active.Id);
        Assert.Equal(MeshMapping.Digest(_peer.Certs.Bundle.Roots), _peer.Received.Last().TrustedRoots);

        _peer.TrustedRoots = MeshMapping.Digest(_mesh.View.Ca.Roots.Select(root => root.Certificate));
        await Eventually.TrueAsync(() => _mesh.View.Ca.Active.Id != old, () => "the old root is active");
    }

    [Fact]
    public async Task Updates_BeyondTheBurst_WaitForTheirTokens()
    {
        var time = new ManualTimeProvider();
        var rates = new PeerRates(time);
        Assert.All(Enumerable.Range(0, 1024), _ => Assert.True(rates.TakeUpdateAsync(1, default).IsCompleted));

        var waiting = rates.TakeUpdateAsync(512 * 1024, default);

        time.Advance(TimeSpan.FromSeconds(1.9));
        Assert.False(waiting.IsCompleted);
        time.Advance(TimeSpan.FromSeconds(0.1));
        await waiting.WaitAsync(Eventually.DefaultTimeout);
    }

    private static async Task<bool> IsServedAsync(RunningProxy sidecar, string sni, ScriptedPeer signer, SpiffeId id)
    {
        using var leaf = signer.Certs.Leaf(new LeafShape { Uris = [$"{id}"] });
        using var client = new TcpClient("127.0.0.1", sidecar.Port("inbound")!.Value) { NoDelay = true };
        await using var tls = new SslStream(client.GetStream());
        try
        {
            await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
            {
                TargetHost = sni,
                AllowTlsResume = false,
                ApplicationProtocols = [SslApplicationProtocol.Http11],
                ClientCertificateContext = SslStreamCertificateContext.Create(leaf, null, offline: true),
                CertificateChainPolicy = ChainPolicies.TrustingNothing(),
                RemoteCertificateValidationCallback = (_, certificate, _, _) => certificate is not null,
            });
            await tls.WriteAsync("GET / HTTP/1.1\r\nHost: api\r\n\r\n"u8.ToArray());
            return await tls.ReadAsync(new byte[1]) > 0;
        }
        catch (Exception e) when (e is IOException or AuthenticationException)
        {
            return false;
        }
    }
}
