using System.Net;
using System.Runtime.CompilerServices;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using System.Text.RegularExpressions;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Diagnosis;
using Konsul.Mesh.Contracts.Proxies;
using Konsul.Mesh.Contracts.Rehearsal;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Contracts.Secrets;
using Konsul.Mesh.Contracts.Traffic;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Contracts;

/// <summary>The routes that observe the mesh respond with the recorded bytes, and their records hold every field of those.</summary>
public sealed partial class ObservedMeshContractTests(ObservedMesh mesh) : IClassFixture<ObservedMesh>
{
    private static readonly Dictionary<string, (MeshRoute Route, string Query)> Requests = new()
    {
        ["check"] = (DiagnosisRoutes.Check, ""),
        ["explain"] = (DiagnosisRoutes.Explain, "source=web&destination=api&header=x:1"),
        ["explain-failure"] = (DiagnosisRoutes.Explain, "source=web&destination=gone"),
        ["proxies"] = (ProxyRoutes.List, ""),
        ["proxies-one"] = (ProxyRoutes.List, "proxy=api-sidecar-proxy"),
        ["services"] = (TrafficRoutes.Services, ""),
        ["services-callers"] = (TrafficRoutes.Services, "to=api"),
        ["edges"] = (TrafficRoutes.Edges, ""),
        ["series"] = (TrafficRoutes.Series, "window=15s"),
        ["series-subset"] = (TrafficRoutes.Series, "window=5s&to=api&subset=v2"),
        ["map"] = (TrafficRoutes.Map, ""),
        ["map-grouped"] = (TrafficRoutes.Map, "limit=4"),
        ["breakdown"] = (TrafficRoutes.Breakdown, "service=api&by=route"),
        ["breakdown-instances"] = (TrafficRoutes.Breakdown, "service=api&by=instance"),
        ["suggest"] = (RehearsalRoutes.Suggest, "l7"),
        ["suggest-egress"] = (RehearsalRoutes.Suggest, "egress"),
    };

    public static TheoryData<string> Names => new(Requests.Keys);

    [Theory]
    [MemberData(nameof(Names))]
    public async Task Get_ManagementToken_MatchesTheGoldenFile(string name)
    {
        var (route, query) = Requests[name];

        var reply = await mesh.Acl.MustAsync(route.Method, $"{route.Path}?{query}");

        AssertRoundTrip(reply.Text, route.Response);
        AssertGolden(name, reply.Text);
    }

    [Theory]
    [InlineData("check")]
    [InlineData("proxies")]
    [InlineData("map")]
    public async Task Get_TokenForOneService_MatchesTheGoldenFile(string name)
    {
        var (route, query) = Requests[name];

        var reply = await mesh.Acl.AsAsync(mesh.ReaderToken, route.Method, $"{route.Path}?{query}");

        AssertRoundTrip(reply.Text, route.Response);
        AssertGolden($"{name}-filtered", reply.Text);
    }

    [Theory]
    [InlineData("rehearse", "deny")]
    [InlineData("rehearse-same-policy", null)]
    public async Task Rehearse_BodyWrittenFromTheRecord_MatchesTheGoldenFile(string name, string? defaultPolicy)
    {
        var route = RehearsalRoutes.Rehearse;
        var request = new RehearsalRequest
        {
            Entries = [new() { ["Kind"] = "service-resolver", ["Name"] = "api", ["ConnectTimeout"] = "1s" }],
            Delete = ["api", "unused"],
            DefaultPolicy = defaultPolicy,
        };

        var reply = await mesh.Acl.MustAsync(route.Method, route.Path, JsonSerializer.Serialize(request, route.Request!));

        AssertRoundTrip(reply.Text, route.Response);
        AssertGolden(name, reply.Text);
    }

    [Fact]
    public async Task Secrets_MeshCertificate_MatchesTheGoldenFile()
    {
        var leaf = (await mesh.Acl.MustAsync("GET", "/v1/agent/connect/ca/leaf/api")).Json;
        using var certificate = X509Certificate2.CreateFromPem(leaf.Text("CertPEM"), leaf.Text("PrivateKeyPEM"));
        using var client = new HttpClient(GrpcTests.Handler(certificate)) { DefaultRequestVersion = HttpVersion.Version20 };
        client.DefaultRequestHeaders.Add("X-Consul-Token", AclServer.Root);

        var json = await client.GetStringAsync($"https://127.0.0.1:{mesh.Acl.Server.Server.GrpcPort}{SecretRoutes.Deliver.Path}");

        AssertRoundTrip(json, SecretRoutes.Deliver.Response);
        AssertGolden("secrets", json);
    }

    [Fact]
    public async Task Tap_TokenIsDeleted_MatchesTheGoldenFile()
    {
        var token = await mesh.Acl.NewTokenAsync("""service "api" { policy = "write" }""");
        using var reports = await mesh.OpenReportStreamAsync();
        using var timeout = new CancellationTokenSource(Eventually.DefaultTimeout);
        using var request = new HttpRequestMessage(HttpMethod.Get, $"{TrafficRoutes.Tap.Path}?service=api&headers");
        request.Headers.Add("X-Consul-Token", token.Secret);
        using var response = await mesh.Acl.Server.Client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, timeout.Token);
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync(timeout.Token));
        while (reports.ResponseStream.Current.Taps is not { Taps.Count: > 0 })
            await reports.ResponseStream.MoveNext(timeout.Token);
        var tap = reports.ResponseStream.Current.Taps.Taps[0].Id;

        var call = await LineAfterAsync(new TapEvent
        {
            Tap = tap,
            StartedAtMs = 1_893_456_001_500,
            Inbound = true,
            Source = "web",
            Destination = "api",
            Protocol = Protocol.Grpc,
            Method = "POST",
            Path = "/a?b=é&c",
            Status = 200,
            GrpcStatus = 0,
            DurationUs = 1500,
            RequestBytes = 1,
            ResponseBytes = ulong.MaxValue,
            TraceId = "0af7",
            Headers = { ["x-b"] = "\"2\"", ["x-a"] = "1" },
            Skipped = 4,
        });
        var connection = await LineAfterAsync(
            new TapEvent { Tap = tap, Source = "api", Destination = "db", Protocol = Protocol.Tcp, Flag = "UF", Upstream = "n1/db" });
        await mesh.Acl.MustAsync("DELETE", $"/v1/acl/token/{token.Accessor}");
        var end = await LineAfterAsync(new TapEvent { Tap = tap });

        AssertRoundTrip(call, TrafficRoutes.Tap.Response);
        AssertRoundTrip(connection, TrafficRoutes.Tap.Response);
        AssertRoundTrip(end, MeshJson.Default.TapEnd);
        AssertGolden("tap", $"[{call},{connection},{end}]");

        async Task<string> LineAfterAsync(TapEvent sample)
        {
            await reports.RequestStream.WriteAsync(new ProxyReport { Taps = { sample } }, timeout.Token);
            var line = "";
            while (line is "")
                line = await lines.ReadLineAsync(timeout.Token);
            return line!;
        }
    }

    private static void AssertRoundTrip(string json, JsonTypeInfo type)
    {
        using var written = new MemoryStream();
        using (var writer = new Utf8JsonWriter(written, new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }))
            JsonSerializer.Serialize(writer, JsonSerializer.Deserialize(json, type), type);
        Assert.Equal(json, Encoding.UTF8.GetString(written.ToArray()));
    }

    /// <summary>The file has the bytes of the response, with a line break before each object of a list.</summary>
    private static void AssertGolden(string name, string json, [CallerFilePath] string thisFile = "")
    {
        var stable = RandomValue().Replace(json, "RANDOM").Replace($"runs {ServerOptions.ProgramVersion}", "runs VERSION");
        stable = SyncedIndex().Replace(stable, "0");
        var actual = ListedObject().Replace(stable, "\n{") + "\n";
        var path = Path.Combine(Path.GetDirectoryName(thisFile)!, "Observed", $"{name}.json");
        Assert.Equal(GoldenFile.Expected(path, actual), actual);
    }

    [GeneratedRegex(@"(?<=[\[,])\{")]
    private static partial Regex ListedObject();

    [GeneratedRegex(@"(?<=""SyncedIndex"":)\d+")]
    private static partial Regex SyncedIndex();

    /// <summary>The trust domain, the version of a resource, or the accessor of a token.</summary>
    [GeneratedRegex("""(?<=")([0-9a-f-]{36}\.konsul|[0-9a-f]{16})(?=")|(?<="TokenAccessor":")[0-9a-f-]{36}""")]
    private static partial Regex RandomValue();
}
