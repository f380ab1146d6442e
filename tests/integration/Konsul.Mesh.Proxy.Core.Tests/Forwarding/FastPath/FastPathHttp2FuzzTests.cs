using System.Globalization;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness;
using static Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness.LaneRun;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;

/// <summary>Compares the paths on generated HTTP/2 streams, valid and malformed, several at a time on one connection.</summary>
public sealed class FastPathHttp2FuzzTests
{
    /// <summary>Streams for each set of sidecars. Below the number of resets at which a server closes the connection.</summary>
    private const int Round = 240;
    private const int Concurrency = 8;

    private static readonly string[] Methods = ["GET", "HEAD", "DELETE", "OPTIONS", "POST", "PUT", "PATCH", "PURGE", "TRACE", "get"];

    /// <summary>Without a fragment, for which Kestrel resets the stream and the fast path returns 400; Http2RequestTests has it.</summary>
    private static readonly string[] Targets =
    [
        "/", "/a%40b?c=%20", "/a/../b", "/%41", "//a", "/a%2Fb", "/a%zz", "/a\\b", "/a?\"<>", "/{a}^", "/a?\u00e4", "*", "a",
    ];

    /// <summary>Without those for which Kestrel closes the whole connection; Http2RequestTests has them.</summary>
    private static readonly string[] Fields =
    [
        "accept: */*", "cookie: a=1", "cookie: b=2", "x-empty: ", "x_a: 1", "x-odd: \u00e4", "x-tab: a\tb", "te: trailers",
        "trailer: x-sum", "content-type: a/b", "content-encoding: gzip", "x-forwarded-client-cert: forged",
        "x_forwarded_client_cert: forged", "alpn: h2", "http2-settings: a",
        "x-pad:  a ", "x y: 1", "expect: x", "sec-fetch-mode: navigate", "host: api.x:80", "host: a b", "proxy-authorization: a",
        $"x-long: {new string('l', 5000)}", $"cookie: big={new string('c', 11_000)}", $"x-long: {new string('l', 20_000)}",
    ];

    private static readonly string[] Statuses = ["200 OK", "200 OK", "201 Created", "404 Not Found", "500 Oops", "503 Down"];
    private static readonly string[] ResponseFields =
    [
        "set-cookie: a", "set-cookie: b", "date: then", "server: app", "x-empty: ", "x-odd: \u00e4", "trailer: x-sum", "alt-svc: clear",
        "x-konsul-response-flags: UF", "content-type: a/b", "alpn: h2", $"x-long: {new string('l', 5000)}",
        $"x-long: {new string('l', 20_000)}",
    ];

    private static readonly int[] Sizes = [1, 3, 3, 3, 100, 100, 100, 1000, 5000, 16_384, 70_000];

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(1, true)]
    [InlineData(2, true)]
    public async Task Streams_OnEveryPath_AreTheSameToAppAndClient(int app, bool isIngress)
    {
        var isLong = int.TryParse(Environment.GetEnvironmentVariable("KONSUL_FUZZ"), CultureInfo.InvariantCulture, out var asked);
        var (rounds, seed) = isLong ? (Math.Max(1, asked / 20 / Round), Environment.TickCount) : (1, 1);
        foreach (var roundSeed in Enumerable.Range(seed, rounds))
        {
            TestContext.Current.TestOutputHelper!.WriteLine($"seed {roundSeed}");
            var setup = new LaneSetup(Client: 2, app) { IsIngress = isIngress, AllowsFallbacks = true, UsesRealTime = true };
            await LaneComparison.RunAsync(setup, run => PlayAsync(run, new Random(roundSeed), app));
        }
    }

    private static async Task PlayAsync(LaneRun run, Random random, int appVersion)
    {
        for (var i = 0; i < Round / Concurrency; i++)
        {
            List<Task> streams = [];
            while (streams.Count < Concurrency)
            {
                var (request, response) = Generate(random, appVersion);
                streams.Add(RespondAsync(run, await run.SendAsync(request.Head, request.Body, request.Trailers), request.Body, response));
            }

            await Task.WhenAll(streams);
        }

        Assert.True(run.Pair.Web.RequestsIn(run.Source) > Round / 4 && run.Pair.Api.RequestsIn(run.Destination) > Round / 4);
    }

    private static async Task RespondAsync(LaneRun run, Exchange client, string body, Generated response)
    {
        if (await run.TryAcceptAsync(client) is { } app)
        {
            await app.CompleteAsync(body);
            app.Send(response.Head, response.Body, response.Trailers);
            await client.CompleteAsync(response.Body);
        }
    }

    private static (Generated Request, Generated Response) Generate(Random random, int appVersion)
    {
        var isGrpc = appVersion == 2 && random.Next(3) == 0;
        var method = isGrpc ? "POST" : IsOdd() ? Pick(Methods) : Pick(["GET", "POST"]);
        var start = $"{method} {(IsOdd() ? Pick(Targets) : Targets[random.Next(4)])}";
        var hasBody = method is "POST" or "PUT" or "PATCH" ? !IsOdd() : method != "TRACE" && random.Next(20) == 0;
        var request = Message(isGrpc ? $"{start} | content-type: application/grpc | te: trailers" : start, Fields, hasBody, "x-sum: 1");
        var response = method == "HEAD" ? new Generated("200 OK | content-length: 7", "", "")
            : isGrpc && IsOdd() ? new Generated($"{GrpcComparisonTests.Reply} | grpc-status: 5", "", "")
            : isGrpc ? new Generated(GrpcComparisonTests.Reply, Body(Pick(Sizes)), $"grpc-status: {random.Next(3)}")
            : IsOdd() ? new Generated(Pick(["204 No Content", "304 Not Modified", "200 OK | content-length: 0"]), "", "")
            : Message(Pick(Statuses), ResponseFields, hasBody: true, "x-sum: 2");
        return (request, response);

        Generated Message(string start, string[] fields, bool hasBody, string trailer)
        {
            var lines = Enumerable.Range(0, random.Next(4)).Select(_ => random.Next(3) == 0 ? Pick(fields) : fields[0]).ToList();
            lines = [.. lines.DistinctBy(l => l.StartsWith("host:", StringComparison.Ordinal) ? "host" : new object())];
            lines.RemoveAll(l => isGrpc && l.StartsWith("content-type", StringComparison.Ordinal));
            if (hasBody && random.Next(2) == 0)
            {
                lines.Add("content-length: #");
            }

            return new(string.Join(" | ", [start, .. lines]), hasBody ? Body(Pick(Sizes)) : "", hasBody && IsOdd() ? trailer : "");
        }

        bool IsOdd() => random.Next(5) == 0;
        T Pick<T>(T[] all) => all[random.Next(all.Length)];
    }

    private sealed record Generated(string Head, string Body, string Trailers);
}
