using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Raft.Host.Peers;
using Konsul.Mesh.Server.Features.Federation;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Functional;

/// <summary>Two datacenters that know each other.</summary>
public sealed class FederationTests(TwoDatacenters datacenters) : IClassFixture<TwoDatacenters>
{
    private const string Roots = "/v1/connect/ca/roots";

    private TestServer One => datacenters.Primary;

    private TestServer Two => datacenters.Secondary;

    [Fact]
    public async Task Datacenters_OfBoth_AreListedOwnOneFirst()
    {
        await One.UntilAsync("/v1/catalog/datacenters", r => r.Text == """["dc1","dc2"]""");
        await Two.UntilAsync("/v1/catalog/datacenters", r => r.Text == """["dc2","dc1"]""");
    }

    [Theory]
    [InlineData("http://localhost", HttpStatusCode.OK)]
    [InlineData("http://other.example", HttpStatusCode.Forbidden)]
    public async Task Requests_FromABrowser_AreForwardedUnlessCrossSite(string origin, HttpStatusCode expected)
    {
        var reply = await One.SendAsync(
            "GET", "/v1/status/leader?dc=dc2", null, [("Host", "localhost"), ("Origin", origin), ("User-Agent", "Mozilla/5.0")]);

        Assert.Equal(expected, reply.Status);
    }

    [Fact]
    public async Task Requests_ForTheOtherDatacenter_AreAnsweredThere()
    {
        await One.UntilAsync("/v1/catalog/datacenters", r => r.Text.Contains("dc2", StringComparison.Ordinal));

        await One.MustPutAsync("/v1/kv/a%2Fb?dc=dc2", "written from dc1");
        await One.MustPutAsync("/v1/catalog/register", """{"Datacenter":"dc2","Node":"far","Address":"10.2.0.1"}""");
        var read = await One.GetAsync("/v1/kv/a%2Fb?raw&dc=dc2");
        var missing = await One.GetAsync("/v1/kv/a%2Fb");
        var waited = await One.GetAsync($"/v1/kv/a%2Fb?dc=dc2&wait=1ms&index={read.Index}");

        Assert.Equal("written from dc1", read.Text);
        Assert.Equal(HttpStatusCode.NotFound, missing.Status);
        Assert.Equal("written from dc1", (await Two.GetAsync("/v1/kv/a%2Fb?raw")).Text);
        Assert.Equal(read.Index, waited.Index);
        Assert.Contains("10.2.0.1", (await Two.GetAsync("/v1/catalog/nodes")).Text, StringComparison.Ordinal);
        Assert.DoesNotContain("10.2.0.1", (await One.GetAsync("/v1/catalog/nodes")).Text, StringComparison.Ordinal);
        Assert.Equal((HttpStatusCode.InternalServerError, "No path to datacenter"), (await One.GetAsync("/v1/kv/a?dc=dc3") is var reply ? (reply.Status, reply.Text) : default));
    }

    [Fact]
    public async Task Federation_CalledByANonServer_IsRefused()
    {
        foreach (var server in new[] { One, Two })
        {
            Assert.Equal(HttpStatusCode.Forbidden, (await server.GetAsync("/v1/internal/federation/endpoints/web?dc=dc1")).Status);
            Assert.Equal(HttpStatusCode.Forbidden, (await server.SendAsync("POST", "/v1/internal/federation/greet?dc=dc2", "dc9 1.1.1.1:1")).Status);
            Assert.Equal(HttpStatusCode.Forbidden, (await server.SendAsync("POST", "/v1/internal/federation/trust", """{"Datacenter":"dc9"}""")).Status);
        }
    }

    [Fact]
    public async Task Leaf_OfEitherDatacenter_IsTrustedInBoth()
    {
        var (one, two) = (await BundleAsync(One), await BundleAsync(Two));

        foreach (var (server, datacenter) in new[] { (One, "dc1"), (Two, "dc2") })
        {
            var chain = await LeafAsync(server);
            foreach (var bundle in new[] { one, two })
            {
                var result = SvidVerifier.For(bundle).Verify(chain[0], [.. chain.Skip(1)], DateTimeOffset.UtcNow, SvidUsage.Client);
                Assert.Equal($"spiffe://{one.TrustDomain}/ns/default/dc/{datacenter}/svc/web", $"{result.Id}{result.Reason}");
            }
        }
    }

    [Fact]
    public async Task Names_OfTheOtherDatacenter_AreAnsweredThere()
    {
        await Two.MustPutAsync("/v1/catalog/register", """{"Node":"far","Address":"10.2.0.2","Service":{"Service":"shop","Port":80}}""");
        await One.UntilAsync("/v1/catalog/datacenters", r => r.Text.Contains("dc2", StringComparison.Ordinal));

        Assert.Equal((0, 1), await DnsTests.AskAsync(One, "shop.service.dc2.konsul"));
        Assert.Equal((0, 1), await DnsTests.AskAsync(Two, "shop.service.konsul"));
        Assert.Equal((3, 0), await DnsTests.AskAsync(One, "shop.service.konsul"));
        Assert.Equal((3, 0), await DnsTests.AskAsync(One, "other.service.dc2.konsul"));
        Assert.Equal((3, 0), await DnsTests.AskAsync(One, "shop.service.dc3.konsul"));
    }

    [Fact]
    public async Task Entries_WrittenInEitherDatacenter_HoldInBoth()
    {
        await One.MustPutAsync("/v1/config", """{"Kind":"service-defaults","Name":"shared","Protocol":"http"}""");
        await Two.MustPutAsync("/v1/config?dc=dc2", """{"Kind":"service-router","Name":"shared","Routes":[]}""");
        await Two.MustPutAsync("/v1/connect/intentions/exact?source=a&destination=shared", """{"Action":"deny"}""");
        foreach (var path in new[] { "/v1/config/service-defaults/shared", "/v1/config/service-router/shared", "/v1/connect/intentions/exact?source=a&destination=shared" })
        {
            await One.UntilAsync(path, r => r.Status == HttpStatusCode.OK);
            await Two.UntilAsync(path, r => r.Status == HttpStatusCode.OK);
        }

        var id = (await One.GetAsync("/v1/connect/intentions/exact?source=a&destination=shared")).Json.GetProperty("ID").GetString();
        Assert.Equal(HttpStatusCode.OK, (await Two.GetAsync($"/v1/connect/intentions/{id}")).Status);

        // One entry depends on the other, so the deletion order matters.
        await One.SendAsync("DELETE", "/v1/config/service-router/shared");
        await One.SendAsync("DELETE", "/v1/config/service-defaults/shared");
        await Two.UntilAsync("/v1/config/service-defaults/shared", r => r.Status == HttpStatusCode.NotFound);
        Assert.Equal(HttpStatusCode.NotFound, (await Two.GetAsync("/v1/config/service-router/shared")).Status);
    }

    [Fact]
    public async Task Token_OfThePrimary_CountsInTheSecondaryUnlessItIsLocal()
    {
        const string Root = "2a5f1f0a-6c43-4d0e-9b7e-6f6a7f7e8d11";
        (string, string)[] asRoot = [("X-Consul-Token", Root)];
        var secret = JoinToken.Create("with ACLs it is needed on loopback, too");
        await using var one = await TestServer.StartAsync(change: s => s with { ManagementToken = Root, JoinToken = secret });
        await using var two = await TestServer.StartAsync(change: s => TwoDatacenters.SecondaryOf(one, s) with { ManagementToken = Root, JoinToken = secret });
        await Eventually.HoldsAsync("the first token counts in dc2", async () => (await two.SendAsync("GET", "/v1/acl/token/self", null, asRoot)).Status == HttpStatusCode.OK);

        var made = await two.SendAsync("PUT", "/v1/acl/token", """{"NodeIdentities":[{"NodeName":"x","Datacenter":"dc2"}]}""", asRoot);
        var local = await one.SendAsync("PUT", "/v1/acl/token", """{"Local":true}""", asRoot);
        await Eventually.HoldsAsync("it counts in both", async () =>
            await StatusAsync(one, made) == HttpStatusCode.OK && await StatusAsync(two, made) == HttpStatusCode.OK);

        Assert.Equal((HttpStatusCode.OK, HttpStatusCode.Forbidden), (await StatusAsync(one, local), await StatusAsync(two, local)));
        Assert.Contains("\"SourceDatacenter\":\"dc1\"", (await two.SendAsync("GET", "/v1/acl/replication", null, asRoot)).Text, StringComparison.Ordinal);

        static async Task<HttpStatusCode> StatusAsync(TestServer server, Reply token) =>
            (await server.SendAsync("GET", "/v1/acl/token/self", null, ("X-Consul-Token", token.Json.GetProperty("SecretID").GetString()!))).Status;
    }

    [Fact]
    public async Task Rotate_InEitherDatacenter_KeepsMutualTrust()
    {
        await using var one = await TestServer.StartAsync();
        await using var two = await TestServer.StartAsync(change: s => TwoDatacenters.SecondaryOf(one, s));
        foreach (var server in new[] { two, one })
        {
            var next = (await server.MustPutAsync("/v1/connect/ca/rotation")).Json.GetProperty("RootID").GetString()!;
            await server.UntilAsync(Roots, r => r.Json.GetProperty("ActiveRootID").GetString() == next);
            await AssertBelievedAsync(two, one);
            await AssertBelievedAsync(one, two);
        }

        var signing = (await one.GetAsync(Roots)).Json.GetProperty("ActiveRootID").GetString()!;
        await two.UntilAsync(Roots, r => r.Text.Contains(signing, StringComparison.Ordinal));
        Assert.Equal("retiring", (await two.GetAsync("/v1/connect/ca/rotation")).Json.GetProperty("Stage").GetString());
    }

    [Fact]
    public async Task Trust_WithoutTheJoinTokenOrStale_IsRefused()
    {
        await using var one = await TestServer.StartAsync(change: s => s with { JoinToken = JoinToken.Create("the right token, long enough") });
        using var client = new HttpClient(new SocketsHttpHandler { SslOptions = { RemoteCertificateValidationCallback = static (_, _, _, _) => true } });
        var now = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        foreach (var (token, askedAt, expected) in new[]
        {
            (null, now, HttpStatusCode.Forbidden),
            ("a wrong token, long enough", now, HttpStatusCode.Forbidden),
            ("the right token, long enough", now - 1000, HttpStatusCode.Forbidden),
            ("the right token, long enough", now, HttpStatusCode.OK),
        })
        {
            var question = Encoding.UTF8.GetBytes($$"""{"Datacenter":"dc2","AskedAt":{{askedAt}}}""");
            var proof = new TrustProof(token is null ? null : JoinToken.Create(token), () => false).OfRequest(question);
            using var request = new HttpRequestMessage(HttpMethod.Post, $"https://127.0.0.1:{one.Server.GrpcPort}{PrimaryCaClient.Path}") { Content = new ByteArrayContent(question) };
            request.Headers.Add(TrustProof.Header, proof);
            using var answer = await client.SendAsync(request);
            Assert.Equal(expected, answer.StatusCode);
        }
    }

    private static async Task AssertBelievedAsync(TestServer from, TestServer by)
    {
        var (chain, bundle) = (await LeafAsync(from), await BundleAsync(by));
        var result = SvidVerifier.For(bundle).Verify(chain[0], [.. chain.Skip(1)], DateTimeOffset.UtcNow, SvidUsage.Client);
        Assert.True(result.Accepted, result.Reason);
    }

    private static async Task<List<X509Certificate2>> LeafAsync(TestServer server)
    {
        var leaf = await server.GetAsync("/v1/agent/connect/ca/leaf/web");
        var chain = new X509Certificate2Collection();
        chain.ImportFromPem(leaf.Json.GetProperty("CertPEM").GetString());
        return [.. chain];
    }

    private static async Task<TrustBundle> BundleAsync(TestServer server)
    {
        var roots = (await server.GetAsync(Roots)).Json;
        Assert.True(TrustDomain.TryParse(roots.GetProperty("TrustDomain").GetString()!, out var domain));
        return new TrustBundle(domain, [.. roots.GetProperty("Roots").EnumerateArray().Select(r =>
            (ReadOnlyMemory<byte>)X509Certificate2.CreateFromPem(r.GetProperty("RootCert").GetString()).RawData)]);
    }
}
