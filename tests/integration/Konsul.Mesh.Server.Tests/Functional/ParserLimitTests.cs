using System.Buffers.Text;
using System.IO.Compression;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Server.Tests.Functional;

/// <summary>Oversized, deep and costly input for every parser, sent to one server process whose heap is capped at 192 MiB.</summary>
public sealed class ParserLimitTests(ParserLimitTests.CappedServer server) : IClassFixture<ParserLimitTests.CappedServer>
{
    private const string Root = "5a1d0c7e-0000-4000-8000-000000000001";
    private const string TooManyClasses = "more than 128 distinct characters";
    private const string Denied = "Permission denied";
    private static readonly string Distinct = string.Concat(Enumerable.Range(0x100, 1000).Select(c => (char)c));

    [Theory]
    [InlineData(null)]
    [InlineData(Root)]
    public async Task Filter_OverALimit_IsRefused(string? token)
    {
        Task Filter(string filter, string reason) =>
            server.ExpectAsync("GET", $"/v1/catalog/nodes?filter={Uri.EscapeDataString(filter)}", "", token, 400, reason);

        await Filter($"Node matches \"{Distinct}\"", TooManyClasses);
        await Filter($"Node matches `{Repeat("a", 1025)}`", "longer than 1024 characters");
        await Filter("Node matches `((a{999}){999}){999}`", "too large after expanding");
        await Filter(Repeat("Node matches `(a{999}){9}` or ", 20) + "Node == a", "total complexity");
        await Filter(Repeat("(", 2000), "32 levels of nesting");
        await server.ExpectAsync("GET", $"/v1/catalog/nodes?filter={Repeat("a", 9000)}", "", token, 414, "");
    }

    [Fact]
    [Trait("Suite", "long")]
    public async Task Filter_CostlyToMatch_IsEvaluatedOrStopped()
    {
        var random = new Random(1);
        var tags = Enumerable.Range(0, 64).Select(_ => string.Concat(random.GetItems(['a', 'b'], 250)));
        var node = new { Node = "n", Address = "127.0.0.1", NodeMeta = tags.Index().ToDictionary(t => $"k{t.Index}", t => t.Item) };
        await server.ExpectAsync("PUT", "/v1/catalog/register", JsonSerializer.Serialize(node), Root, 200, "true");
        static string Nodes(IEnumerable<string> tests) => "/v1/catalog/nodes?filter=" + Uri.EscapeDataString(string.Join(" or ", tests));

        await server.ExpectAsync("GET", Nodes(["Meta.k0 matches `((.{0,9}a){0,9}b){0,9}c`"]), "", Root, 200, "[]");
        await server.ExpectAsync("GET", Nodes(["Meta.k0 matches `^([ab]+)+$`"]), "", Root, 200, "\"Node\":\"n\"");

        for (var i = 0; i < 8; i++)
            await server.ExpectAsync("PUT", "/v1/catalog/register", JsonSerializer.Serialize(node with { Node = $"n{i}" }), Root, 200, "");
        await server.ExpectAsync("GET", Nodes(["Meta.k0 matches `((.?){999}){45}c`"]), "", Root, 400, "more than 100000000 steps");
    }

    [Theory]
    [InlineData("PUT", "/v1/config", """{"Kind":"service-router","Name":"a","Routes":[{"Match":{"HTTP":{"PathRegex":"@"}}}]}""")]
    [InlineData("PUT", "/v1/config", """{"Kind":"service-resolver","Name":"a","Subsets":{"s":{"Filter":"Service.ID matches `@`"}}}""")]
    [InlineData("POST", "/v1/query", """{"Template":{"Type":"name_prefix_match","Regexp":"@"},"Service":{"Service":"a"}}""")]
    [InlineData("PUT", "/v1/query/" + Root, """{"Template":{"Type":"name_prefix_match","Regexp":"@"},"Service":{"Service":"a"}}""")]
    [InlineData(
        "PUT", "/v1/connect/intentions/exact?source=a&destination=b",
        """{"Permissions":[{"Action":"deny","HTTP":{"PathRegex":"@"}}]}""")]
    [InlineData(
        "POST", "/v1/connect/intentions",
        """{"SourceName":"a","DestinationName":"b","Permissions":[{"Action":"deny","HTTP":{"PathRegex":"@"}}]}""")]
    [InlineData("PUT", "/v1/event/fire/e?node=@", "")]
    public async Task CostlyPattern_IsAuthorizedFirstAndThenRefused(string method, string path, string body)
    {
        path = path.Replace("@", Uri.EscapeDataString(Distinct[..500]), StringComparison.Ordinal);
        body = body.Replace("@", Distinct, StringComparison.Ordinal);

        await server.ExpectAsync(method, path, body, null, 403, Denied);
        await server.ExpectAsync(method, path, body, Root, 400, TooManyClasses);
    }

    [Fact]
    public async Task Json_OverALimit_IsRefused()
    {
        var (deep, wide) = (Repeat("[", 60_000), Repeat("{},", 170_000) + "{}");

        await server.ExpectAsync("PUT", "/v1/catalog/register", $$"""{"Service":{{deep}}""", null, 400, "16 levels of nesting");
        await server.ExpectAsync("PUT", "/v1/txn", deep, null, 400, "16 levels of nesting");
        await server.ExpectAsync("PUT", "/v1/config", $$"""{"Kind":"proxy-defaults","Config":{{deep}}""", null, 400, "32 levels");
        await server.ExpectAsync("PUT", "/v1/agent/service/register", $$"""{"Checks":[{{wide}}]}""", null, 400, "32768 objects");
        await server.ExpectAsync("PUT", "/v1/config", $$"""{"Kind":"service-router","Routes":[{{wide}}]}""", null, 400, "32768 objects");
        await server.ExpectAsync("POST", "/v3/kv/txn", Repeat("""{"success":[{"request_txn":""", 30_000), null, 400, "");
        await server.ExpectAsync("POST", "/v1/query", Repeat(" ", 70_000), null, 413, "too large");
    }

    [Fact]
    public async Task AclInput_OverALimit_IsRefused()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var config = new { JWTValidationPubKeys = new[] { key.ExportSubjectPublicKeyInfoPem() } };
        var method = new { Name = "m", Type = "jwt", Config = config };
        await server.ExpectAsync("PUT", "/v1/acl/auth-method", JsonSerializer.Serialize(method), Root, 200, "");
        static string Policy(string rules) => JsonSerializer.Serialize(new { Name = "p", Rules = rules });
        static string Rule(string selector, string name) =>
            JsonSerializer.Serialize(new { AuthMethod = "m", BindType = "service", BindName = name, Selector = selector });
        var deepJwt = Base64Url.EncodeToString(Encoding.ASCII.GetBytes(Repeat("[", 20_000)));

        await server.ExpectAsync("PUT", "/v1/acl/policy", Policy(Repeat("a{", 100_000)), null, 403, Denied);
        await server.ExpectAsync("PUT", "/v1/acl/policy", Policy(Repeat("a{", 100_000)), Root, 400, "levels of nesting");
        await server.ExpectAsync("PUT", "/v1/acl/policy", Policy("a=" + Repeat("[", 100_000)), Root, 400, "levels of nesting");
        await server.ExpectAsync("PUT", "/v1/acl/policy", Policy("key " + Repeat("\"\"", 40_000) + "{}"), Root, 400, "ACL rules");
        await server.ExpectAsync("PUT", "/v1/acl/policy", Policy("{\"key\":" + Repeat("[", 100_000)), Root, 400, "depth of 12");
        await server.ExpectAsync("PUT", "/v1/acl/binding-rule", Rule($"value.a matches `{Distinct}`", "s"), null, 403, Denied);
        await server.ExpectAsync("PUT", "/v1/acl/binding-rule", Rule($"value.a matches `{Distinct}`", "s"), Root, 400, TooManyClasses);
        await server.ExpectAsync("PUT", "/v1/acl/binding-rule", Rule(Repeat("value.a==b or ", 30_000), "s"), Root, 400, "than 8192");
        await server.ExpectAsync("PUT", "/v1/acl/binding-rule", Rule("", Repeat("s", 1025)), Root, 400, "than 1024");
        await server.ExpectAsync(
            "POST", "/v1/acl/login", $$"""{"AuthMethod":"m","BearerToken":"{{deepJwt}}.{{deepJwt}}.AA"}""", null, 403, Denied);
    }

    [Fact]
    public async Task Snapshot_WithAnEntryLargerThanTheHeap_IsAuthorizedFirstAndThenRefused()
    {
        using var archive = new MemoryStream();
        using (var gzip = new GZipStream(archive, CompressionLevel.Fastest, leaveOpen: true))
        {
            // A PAX extended header, which tar readers load whole, of 256 MiB.
            var header = new byte[512];
            foreach (var (at, text) in new[] { (0, "x"), (124, "02000000000"), (148, "        "), (156, "x"), (257, "ustar\000") })
                Encoding.ASCII.GetBytes(text).CopyTo(header, at);
            Encoding.ASCII.GetBytes(Convert.ToString(header.Sum(b => b), 8).PadLeft(6, '0') + "\0").CopyTo(header, 148);
            gzip.Write(header);
            gzip.Write(new byte[16 * 1024]);
        }

        await server.ExpectAsync("PUT", "/v1/snapshot", archive.ToArray(), null, 403, Denied);
        await server.ExpectAsync("PUT", "/v1/snapshot", archive.ToArray(), Root, 400, "a tar header is too large");
    }

    private static string Repeat(string text, int count) => string.Concat(Enumerable.Repeat(text, count));

    public sealed class CappedServer : IAsyncLifetime
    {
        private readonly TemporaryFolder _folder = new();
        private readonly HttpClient _client = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Eventually.DefaultTimeout };
        private ProgramProcess _process = null!;

        public async ValueTask InitializeAsync()
        {
            _process = ProgramProcess.Start(
                "konsul-server", Programs.In(AppContext.BaseDirectory, "konsul-server"),
                [
                    "--dev", "--data-dir", _folder.File("data"), "--ports-file", _folder.File("ports"), "--acl-enabled",
                    "--initial-management-token", Root, "--http-addr", "127.0.0.1:0", "--grpc-addr", "127.0.0.1:0",
                    "--raft-addr", "127.0.0.1:0", "--dns-addr", "127.0.0.1:0",
                ],
                new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = "0xC000000" });
            var ports = await PortsFile.ReadAsync(_folder.File("ports"), _process, "http");
            _client.BaseAddress = new Uri($"http://127.0.0.1:{ports["http"]}");
            await _process.WaitForLineAsync("Ready after");
        }

        public Task ExpectAsync(string method, string path, string body, string? token, int status, string text) =>
            ExpectAsync(method, path, Encoding.UTF8.GetBytes(body), token, status, text);

        public async Task ExpectAsync(string method, string path, byte[] body, string? token, int status, string text)
        {
            using var request = new HttpRequestMessage(new HttpMethod(method), path) { Content = new ByteArrayContent(body) };
            if (token is not null)
                request.Headers.Add("X-Consul-Token", token);
            using var response = await _client.SendAsync(request);
            var received = await response.Content.ReadAsStringAsync();

            Assert.True(
                response.StatusCode == (HttpStatusCode)status && received.Contains(text, StringComparison.Ordinal),
                $"expected {status} \"{text}\", got {(int)response.StatusCode} {received}\n{_process.Output}");
        }

        public async ValueTask DisposeAsync()
        {
            _client.Dispose();
            await _process.DisposeAsync();
            _folder.Dispose();
        }
    }
}
