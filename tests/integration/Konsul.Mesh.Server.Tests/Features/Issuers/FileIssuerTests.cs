using System.Formats.Asn1;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Issuers;

/// <summary>A server follows a directory that is laid out like a cert-manager Secret, with intermediates of 48 hours.</summary>
public sealed class FileIssuerTests : IDisposable
{
    private readonly ManualTimeProvider _time = new(DateTimeOffset.UtcNow);
    private readonly ExternalCa _root = ExternalCa.Root();
    private readonly TemporaryFolder _secret = new();
    private readonly TemporaryFolder _data = new();

    public void Dispose()
    {
        _secret.Dispose();
        _data.Dispose();
    }

    [Fact]
    public async Task NewCluster_FilesArriveLate_NeverTrustsAGeneratedRoot()
    {
        var starting = StartAsync();
        await _time.AdvanceUntilAsync("the server has retried", TimeSpan.FromSeconds(1), () => _time.CreatedTimers > 40);
        Assert.False(starting.IsCompleted);

        Mount(Intermediate("First"));
        await using var server = await TestServer.WhileTimePassesAsync(_time, TimeSpan.FromSeconds(1), starting);

        var root = Assert.Single((await server.GetAsync(IssuerApi.Roots)).Json.GetProperty("Roots").EnumerateArray());
        Assert.Equal("First", root.GetProperty("Name").GetString());
    }

    [Fact]
    public async Task Files_RenewedAndThenUnderANewRoot_AreFollowed()
    {
        Mount(Intermediate("First"));
        await using var server = await StartAsync();

        _time.Jump(TimeSpan.FromHours(32));
        Mount(Intermediate("Second", fromHour: 32));
        await UntilActiveAsync(server, "Second");
        Mount(ExternalCa.Root("Next Root").Issue("Third", Validity(fromHour: 32)), Encoding.Unicode);
        await UntilActiveAsync(server, "Third");

        Assert.Contains("Next Root", (await server.IntermediateAsync())!.Issuer, StringComparison.Ordinal);
        Assert.Equal("ok", (await server.CaCheckAsync()).GetProperty("Status").GetString());
    }

    [Fact]
    public async Task Files_Unusable_AreReportedAndReplaceNothing()
    {
        var good = Intermediate("Good");
        Mount(good);
        await using var server = await StartAsync();
        var roots = (await server.GetAsync(IssuerApi.Roots)).Text;
        (Action Damage, string Problem)[] cases =
        [
            (() => Mount(Intermediate("Next") with { Key = good.Key }), "--ca-issuer-key is not the key of any certificate"),
            (() => Mount(Intermediate("Expired", fromHour: -50)), "expired at"),
            (() => Mount(Intermediate("Early", fromHour: 5)), "is not valid before"),
            (() => Mount(Intermediate("Stale", fromHour: -10)), "is older than the active one"),
            (() => Mount(_root.Issue("Leaf", new() { IsCa = false })), "is not a CA certificate"),
            (() => Mount(_root), "is self-signed"),
            (() => Mount(Intermediate("Alone") with { Issuer = null }), "the chain is incomplete"),
            (() => File.WriteAllText(_secret.File("tls.crt"), ""), "is not a certificate"),
            (() => File.Delete(_secret.File("tls.key")), "cannot read"),
        ];

        foreach (var (damage, problem) in cases)
        {
            damage();
            await UntilProblemAsync(server, problem);
            var check = await server.CaCheckAsync();
            Assert.Equal("warning", check.GetProperty("Status").GetString());
            Assert.Equal(roots, (await server.GetAsync(IssuerApi.Roots)).Text);
        }

        Assert.Contains("konsul_ca_issuer_failing 1", (await server.GetAsync("/metrics")).Text, StringComparison.Ordinal);
        Mount(good);
        await UntilAsync("the problem is gone", async () => await server.ProblemAsync() == "");
    }

    [Fact]
    public async Task Files_NeverRenewed_FailTheCheckLongBeforeExpiryAndRecoverAfterIt()
    {
        Mount(Intermediate("First"));
        await using var server = await StartAsync();
        await UntilAsync("the issuer is recorded", async () => await server.ProblemAsync() == "");

        _time.Jump(TimeSpan.FromHours(38));
        Assert.Equal("ok", (await server.CaCheckAsync()).GetProperty("Status").GetString());
        _time.Jump(TimeSpan.FromHours(1));
        Assert.Equal("error", (await server.CaCheckAsync()).GetProperty("Status").GetString());
        Assert.Contains("konsul_ca_issuer_overdue 1", (await server.GetAsync("/metrics")).Text, StringComparison.Ordinal);

        _time.Jump(TimeSpan.FromHours(11));
        await UntilProblemAsync(server, "expired at");
        await LetTheClockSettleAsync(server);
        Assert.Equal(1, (await server.GetAsync(IssuerApi.Roots)).Json.GetProperty("Roots").GetArrayLength());
        Mount(Intermediate("Late", fromHour: 50));
        await UntilActiveAsync(server, "Late");
    }

    [Fact]
    public async Task Leader_WithoutTheOptions_KeepsTheIntermediateUntilAnOperatorAsks()
    {
        Mount(Intermediate("First"));
        await using (var first = await StartAsync())
            await UntilAsync("the issuer is recorded", async () => await first.ProblemAsync() == "");

        _time.Jump(TimeSpan.FromHours(30));
        await using var server = await StartAsync(followsFiles: false);
        await UntilProblemAsync(server, "lacks the issuer's options");
        await LetTheClockSettleAsync(server);
        Assert.Equal("idle", (await server.GetAsync(IssuerApi.Rotation)).Json.GetProperty("Stage").GetString());
        Assert.Equal(HttpStatusCode.Conflict, (await server.PutAsync(IssuerApi.Rotation)).Status);

        // By now the intermediate has expired, and cannot cross-sign.
        _time.Jump(TimeSpan.FromHours(20));
        await server.MustPutAsync(IssuerApi.Rotation, """{"Generate": true}""");
        await UntilActiveAsync(server, AuthorityName.Root);
        Assert.Null(await server.ProblemAsync());
    }

    [Fact]
    public async Task Generate_WhileTheIssuerIsLate_LastsUntilItDelivers()
    {
        var first = Intermediate("First");
        Mount(first);
        await using var server = await StartAsync();
        var manual = _root.Issue("Manual");
        var import = JsonSerializer.Serialize(new { Config = new { RootCert = manual.ChainPem, PrivateKey = manual.KeyPem } });
        Assert.Equal(HttpStatusCode.Conflict, (await server.PutAsync(IssuerApi.Configuration, import)).Status);
        Assert.Contains("--generate", (await server.PutAsync(IssuerApi.Rotation)).Text, StringComparison.Ordinal);

        await server.MustPutAsync(IssuerApi.Rotation, """{"Generate": true}""");
        await UntilActiveAsync(server, AuthorityName.Root);
        await UntilProblemAsync(server, "has already been replaced");
        Assert.Contains("not from this issuer", (await server.CaCheckAsync()).GetRawText(), StringComparison.Ordinal);

        Mount(Intermediate("Second"));
        await UntilActiveAsync(server, "Second");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(50)]
    public async Task Restore_SnapshotFromBeforeARenewal_KeepsTheCurrentRoots(int hoursLater)
    {
        Mount(Intermediate("First"));
        await using var server = await StartAsync();
        await server.MustPutAsync("/v1/kv/saved", "old");
        var snapshot = (await server.GetAsync("/v1/snapshot")).Body;
        _time.Jump(TimeSpan.FromHours(hoursLater));
        Mount(Intermediate("Second", fromHour: hoursLater));
        await UntilActiveAsync(server, "Second");
        await server.MustPutAsync("/v1/kv/saved", "new");
        var active = server.Server.State.Ca!.Active.Id;

        using var response = await server.Client.PutAsync("/v1/snapshot", new ByteArrayContent(snapshot));

        Assert.Equal((HttpStatusCode.OK, "old"), (response.StatusCode, (await server.GetAsync("/v1/kv/saved?raw")).Text));
        Assert.Equal(active, server.Server.State.Ca!.Active.Id);
        Assert.Equal(HttpStatusCode.OK, (await server.GetAsync("/v1/agent/connect/ca/leaf/web")).Status);
    }

    [Fact]
    public async Task Files_RenewedWhileEightRootsAreTrusted_ReplaceTheOldest()
    {
        Mount(Intermediate("Number 0"));
        await using var server = await StartAsync(leafTtl: TimeSpan.FromHours(72));

        for (var hour = 1; hour <= 8; hour++)
        {
            _time.Jump(TimeSpan.FromHours(1));
            Mount(Intermediate($"Number {hour}", fromHour: hour));
            await UntilActiveAsync(server, $"Number {hour}");
        }

        Assert.Equal(Enumerable.Range(1, 8).Select(n => $"Number {n}"), server.Server.State.Ca!.Roots.Select(root => root.Name).Order());
    }

    [Fact]
    public async Task Root_WithDnsNameConstraints_StillVerifiesTheServerForAProxy()
    {
        var root = ExternalCa.Root(options: new() { Extension = PermittingDnsNames("corp.test") });
        Mount(root.Issue("Constrained"));
        await using var server = await StartAsync();
        var offered = await UnverifiedRoots.FetchAsync(
            $"127.0.0.1:{server.Server.GrpcPort}", null, OptionSpelling.Flags, TimeProvider.System, default);

        bool IsVerifiedBy(ExternalCa trusted)
        {
            var verifier = SvidVerifier.For(new TrustBundle(offered.Bundle.TrustDomain, [trusted.Certificate.RawData]));
            var result = verifier.Verify(offered.LeafForIssuer, offered.IssuerChain, _time.GetUtcNow(), SvidUsage.Server);
            return result is { Accepted: true, Id.IsServer: true };
        }

        Assert.Equal((true, false), (IsVerifiedBy(root), IsVerifiedBy(_root)));
        Assert.Equal(offered.Leaf.GetPublicKey(), offered.LeafForIssuer.GetPublicKey());
        Assert.True(offered.Leaf.MatchesHostname("localhost"));
    }

    private static X509Extension PermittingDnsNames(string name)
    {
        var writer = new AsnWriter(AsnEncodingRules.DER);
        using (writer.PushSequence())
        using (writer.PushSequence(new Asn1Tag(TagClass.ContextSpecific, 0)))
        using (writer.PushSequence())
            writer.WriteOctetString(Encoding.ASCII.GetBytes(name), new Asn1Tag(TagClass.ContextSpecific, 2));

        return new X509Extension("2.5.29.30", writer.Encode(), critical: true);
    }

    private static ExternalCa.Options Validity(int fromHour) =>
        new() { PathLength = 0, FromDay = (fromHour - 0.1) / 24, UntilDay = (fromHour + 48) / 24.0 };

    private ExternalCa Intermediate(string name, int fromHour = 0) => _root.Issue(name, Validity(fromHour));

    private void Mount(ExternalCa ca, Encoding? encoding = null)
    {
        encoding ??= Encoding.ASCII;
        File.WriteAllText(_secret.File("ca.crt"), ca.Issuer?.ChainPem, encoding);
        File.WriteAllText(_secret.File("tls.crt"), ca.Pem, encoding);
        File.WriteAllText(_secret.File("tls.key"), ca.KeyPem, encoding);
    }

    /// <summary>Leaves of 5 s make the server trust its clock after 5 s.</summary>
    private Task<TestServer> StartAsync(bool followsFiles = true, TimeSpan? leafTtl = null)
    {
        var files = new IssuerSettings { CertificatePaths = [_secret.Path], KeyFile = _secret.File("tls.key") };
        var issuer = (followsFiles ? files : new IssuerSettings()) with { Interval = TimeSpan.FromSeconds(1) };
        var ttl = leafTtl ?? TimeSpan.FromSeconds(5);
        return TestServer.StartAsync(_time, _data.File("data"), s => s with { Ca = s.Ca with { Issuer = issuer, LeafTtl = ttl } });
    }

    /// <summary>Long enough for a server that would generate a root to do so.</summary>
    private async Task LetTheClockSettleAsync(TestServer server)
    {
        for (var second = 0; second < 20; second++)
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            await server.GetAsync(IssuerApi.Rotation);
        }
    }

    private Task UntilActiveAsync(TestServer server, string name) =>
        UntilAsync($"{name} signs", async () => (await server.ActiveRootAsync()).GetProperty("Name").GetString() == name);

    private Task UntilProblemAsync(TestServer server, string text) =>
        UntilAsync($"the problem is: {text}", async () => (await server.ProblemAsync())?.Contains(text, StringComparison.Ordinal) == true);

    private Task UntilAsync(string what, Func<Task<bool>> condition) => Eventually.HoldsAsync(what, () =>
    {
        _time.Advance(TimeSpan.FromSeconds(1));
        return condition();
    });
}
