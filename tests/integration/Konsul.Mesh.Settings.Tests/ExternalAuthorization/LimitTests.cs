using System.IO.Pipelines;
using System.Net;
using Konsul.Mesh.Settings.Tests.Harness;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Settings.Tests.ExternalAuthorization;

/// <summary>Request bodies, and the bounds on memory and concurrency.</summary>
public sealed class LimitTests(Apps apps) : CheckedMesh(apps)
{
    private const int Max = 100_000;

    public static MatrixTheoryData<string, bool, bool> Everywhere => new(["api", "web"], [false, true], [false, true]);

    [Theory]
    [MemberData(nameof(Everywhere))]
    public async Task Body_ReachesTheAuthorizerUpToTheLimitAndTheAppWhole(string owner, bool isGrpc, bool isHttp2)
    {
        var config = $"{Config(isGrpc, isService: isHttp2)}, WithRequestBody: {{MaxRequestBytes: {Max}, PackAsBytes: true}}";
        await StartAsync(CellOf(owner), On(owner, $"{config}, WithRequestBody.AllowPartialMessage: true"), echoes: true);
        using var client = Client(isHttp2);

        foreach (var (size, isChunked) in new[] { (0, true), (7, false), (Max, true), (Max + 1, false), (5 * Max, true) })
        {
            using var response = await PostAsync(client, size, isChunked);
            Assert.Equal(Bytes(size), await response.Content.ReadAsByteArrayAsync());
            var (head, body) = Authorizer.Checks.Last();
            byte[] seen = isGrpc ? [.. FakeAuthorizer.Fields(body, 1, 4, 2, 12).SelectMany(raw => raw)] : [.. body];
            Assert.Equal(Bytes(Math.Min(size, Max)), seen);
            Assert.Equal(size > Max, isGrpc ? FakeAuthorizer.HeadersOf(body).ContainsValue("true") : head.Contains("partial-body=true"));
        }

        await WriteAsync(On(owner, $"{config}, FailureModeAllow: true, WithRequestBody.MaxRequestBytes: 10"));
        foreach (var (size, isChunked, status) in new[] { (10, true, 200), (11, true, 413), (11, false, 413) })
            Assert.Equal(status, (int)(await PostAsync(client, size, isChunked)).StatusCode);
    }

    [Fact]
    public async Task Bodies_BeyondTheProxysLimit_AreRefusedUntilOthersEnd()
    {
        await StartAsync(CellOf("web"), On("web", $"{Config(false, timeout: "5m")}, WithRequestBody.MaxRequestBytes: 1048575"), true);

        // Each takes a buffer of 1 MiB, and the bodies may fill a 32nd of the gateway's memory limit.
        var limit = ProxyLimits.Default.MebibytesFor(["gateway"]) ?? 1024;
        await OverflowAsync(Math.Min(32, limit / 32), 600_000, HttpStatusCode.ServiceUnavailable);

        using var client = Client(isHttp2: false);
        for (var i = 0; i < 40; i++)
            Assert.Equal(HttpStatusCode.OK, (await PostAsync(client, 600_000, isChunked: false)).StatusCode);
    }

    [Fact]
    public async Task Checks_BeyondTheConcurrencyLimit_FailUntilOthersEnd()
    {
        await StartAsync(CellOf("web"), On("web", Config(isGrpc: true, timeout: "5m")), echoes: true);

        await OverflowAsync(1024, 0, HttpStatusCode.Forbidden);
    }

    private static byte[] Bytes(int size) => [.. Enumerable.Range(0, size).Select(i => (byte)(i % 251))];

    private static Task<HttpResponseMessage> PostAsync(HttpClient client, int size, bool isChunked) => client.PostAsync(
        "/",
        isChunked ? new StreamContent(PipeReader.Create(new MemoryStream(Bytes(size))).AsStream()) : new ByteArrayContent(Bytes(size)));

    private async Task OverflowAsync(int count, int size, HttpStatusCode expected)
    {
        using HttpClient hanging = Client(isHttp2: true), client = Client(isHttp2: false);
        hanging.DefaultRequestHeaders.Authorization = new("hang");

        // One burst would open all connections to the authorizer at once, and on a busy machine some would time out.
        var calls = new List<Task<HttpResponseMessage>>();
        foreach (var batch in Enumerable.Range(0, count).Chunk(32))
        {
            calls.AddRange(batch.Select(_ => PostAsync(hanging, size, isChunked: false)));
            await Eventually.TrueAsync(
                () => Authorizer.Checks.Count == calls.Count,
                () => $"{Authorizer.Checks.Count} of {calls.Count} checks hang, and {calls.Count(call => call.IsCompleted)} calls ended");
        }

        var held = Task.WhenAll(calls);

        Assert.Equal(expected, (await PostAsync(client, 1, isChunked: false)).StatusCode);

        hanging.CancelPendingRequests();
        await Assert.ThrowsAnyAsync<Exception>(() => held);
        await Eventually.HoldsAsync("there is room", async () => (await PostAsync(client, size, isChunked: false)).IsSuccessStatusCode);
    }
}
