using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness;
using Konsul.Mesh.Proxy.Core.Tests.Tracing;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;

/// <summary>
/// A pair of sidecars on each path, and in a long run a mixed pair, get the same requests: valid, unusual and malformed, whole, fragmented
/// and pipelined, from several clients at once. The app, the client and the counters must see the same. Each case gets half of the inputs.
/// </summary>
public class FastPathFuzzTests(ITestOutputHelper output)
{
    private const int Usual = 8000;
    private const int Few = 1600;
    private const int Clients = 16;

    /// <summary>How much of a rejected or malformed request body is read depends on timing, so request sizes are only counted.</summary>
    private static readonly string[] Counted =
    [
        "konsul_mesh_requests", "konsul_mesh_request_body_size_bytes_count", "konsul_mesh_response_body", "konsul_proxy_authz",
        "konsul_proxy_ratelimit_requests",
    ];

    private readonly CertFactory _certs = new();
    private readonly ConcurrentDictionary<(int Pair, string? Client), string> _seen = new();

    protected virtual bool IsTerminating => false;

    [Fact]
    public Task FewRequests_InEveryLane_AreTheSameToAppAndClient() => CompareLanesAsync(hasRules: true, Few / 2, seed: 1, isLong: false);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Suite", "long")]
    public Task Request_InEveryLane_IsTheSameToAppAndClient(bool hasRules) =>
        int.TryParse(Environment.GetEnvironmentVariable("KONSUL_FUZZ"), CultureInfo.InvariantCulture, out var asked)
            ? CompareLanesAsync(hasRules, asked / 2, Environment.TickCount, isLong: true)
            : CompareLanesAsync(hasRules, Usual / 2, seed: 1, isLong: false);

    private async Task CompareLanesAsync(bool hasRules, int runs, int seed, bool isLong)
    {
        (Lane Source, Lane Destination)[] lanes =
            [(Lane.Pipeline, Lane.Pipeline), (Lane.Fast, Lane.Fast), hasRules ? (Lane.Fast, Lane.Pipeline) : (Lane.Pipeline, Lane.Fast)];
        await using var collector = hasRules ? await OtlpReceiver.StartAsync() : null;
        var tracing = collector is null ? null : TracingComparisonTests.To(collector) with { Ratio = 0 };
        await using var pipeline = await StartAsync(0, lanes[0], hasRules, tracing);
        await using var fast = await StartAsync(1, lanes[1], hasRules, tracing);
        await using var mixed = isLong ? await StartAsync(2, lanes[2], hasRules, tracing) : null;
        LanePair[] pairs = mixed is null ? [pipeline, fast] : [pipeline, fast, mixed];
        output.WriteLine($"seed {seed}; pairs {string.Join(", ", lanes)}");

        await Parallel.ForAsync(
            0, Clients, new ParallelOptions { MaxDegreeOfParallelism = Clients },
            (client, stop) => CompareAsync(pairs, client, new Random(seed + client), runs / Clients, stop));

        Assert.All(hasRules ? Counted : [], name => Assert.NotEmpty(pipeline.Api.MetricLines(name)));
        foreach (var (lane, pair) in lanes.Zip(pairs))
        {
            output.WriteLine($"{lane}: {string.Join(", ", Enum.GetValues<Lane>().Select(l => $"{l} {pair.Web.RequestsIn(l)} + {pair.Api.RequestsIn(l)}"))}");
            Assert.True(
                pair.Web.RequestsIn(lane.Source) > runs / 4 && pair.Api.RequestsIn(lane.Destination) > runs / 4, $"Few took {lane}.");
            await Eventually.HoldsAsync("the same is counted", () => Task.FromResult(CountsOf(pair) == CountsOf(pipeline) ? null : $"{CountsOf(pair)}\n\n{CountsOf(pipeline)}"));
        }
    }

    private protected virtual Task GuardAsync(Sidecar destination) => Task.CompletedTask;

    private static string CountsOf(LanePair pair) => string.Join('\n', new[] { pair.Web, pair.Api }.SelectMany(s => Counted.SelectMany(s.MetricLines)));

    private async Task<LanePair> StartAsync(int index, (Lane Source, Lane Destination) lanes, bool hasRules, TracingOptions? tracing)
    {
        var options = LanePair.Options(lanes.Source) with { Tracing = tracing };
        var pair = await LanePair.StartAsync(_certs, options, RespondAsync, destination: lanes.Destination, isTerminating: IsTerminating);
        Task RespondAsync(Message request, MessageStream sidecar)
        {
            var seen = tracing is null ? $"{request}" : TracingComparisonTests.MaskIds($"{request}");
            seen = IsTerminating ? seen.Replace(request["host"]!, "HOST") : seen;
            _seen.AddOrUpdate((index, request["x-client"]), _ => seen, (_, before) => $"{before}\n{seen}");
            return GeneratedRequest.ResponseTo(request) is { Length: > 0 } answer
                ? sidecar.WriteAsync(answer)
                : throw new EndOfStreamException();
        }

        if (hasRules)
        {
            var edits = PolicyComparisonTests.Edits(add: "accept", set: "x-request-id", remove: "set-cookie");
            await pair.RouteAsync(
                new RouteRule { Match = new() { QueryParam = [new() { Name = "y", Exact = " " }], Methods = ["PUT"] }, Response = new() { StatusCode = 418 } },
                new RouteRule { Match = new() { PathPrefix = "/a/", Header = [new() { Name = "accept", Exact = "*/*,*/*" }] }, PrefixRewrite = "/c/", Shares = [LanePair.All] },
                new RouteRule
                {
                    Match = new() { PathPrefix = "/a" },
                    Shares = [LanePair.All with { RequestHeaders = edits, ResponseHeaders = edits }],
                },
                new RouteRule { Shares = [LanePair.All with { RequestTimeout = TimeSpan.FromHours(1) }] });
            await pair.DenyAsync(new() { PathPrefix = "/a/c", Methods = ["POST"] }, new() { Header = [new() { Name = "origin", Present = true }] });
            await pair.LimitAsync(
                new RateLimitRule { Name = "all", Limit = int.MaxValue, Window = TimeSpan.FromDays(1), Mode = "local" },
                new RateLimitRule
                {
                    Name = "some",
                    Limit = 3,
                    Window = TimeSpan.FromDays(1),
                    Mode = "local",
                    Key = ["header:x-client", "path", "cookie:a", "client-ip"],
                    Match = new RateLimitMatch { Methods = ["PATCH"] },
                });
        }

        await GuardAsync(pair.Api);
        return pair;
    }

    private async ValueTask CompareAsync(LanePair[] pairs, int client, Random chance, int runs, CancellationToken stop)
    {
        var connections = new MessageStream?[pairs.Length];
        for (var i = 0; i < runs && !stop.IsCancellationRequested; i++)
        {
            var requests = Enumerable.Range(0, chance.Next(20) == 0 ? 2 : 1)
                .Select(_ => GeneratedRequest.Next(chance, client)).ToList();
            var bytes = string.Concat(requests.Select(r => r.Bytes));
            var cut = chance.Next(10) == 0 ? chance.Next(bytes.Length) : 0;

            var results = await Task.WhenAll(Enumerable.Range(0, pairs.Length).Select(p => AskAsync(p, cut == 0 ? [bytes] : [bytes[..cut], bytes[cut..]], requests)));

            if (results.Distinct().Count() > 1)
            {
                Assert.Fail($"{bytes}\n\n{string.Join("\n\n", results.Select((result, pair) => $"pair {pair}:\n{result}"))}");
            }
        }

        Array.ForEach(connections, c => c?.Dispose());

        // Each answer, and what the app saw.
        async Task<string> AskAsync(int pair, string[] pieces, List<GeneratedRequest> requests)
        {
            var connection = connections[pair] ??= await pairs[pair].ConnectAsync();
            foreach (var piece in pieces)
            {
                await connection.WriteAsync(piece);
                await Task.Yield();
            }

            var result = new StringBuilder();
            foreach (var request in requests)
            {
                var answer = await connection.ReadAsync(request.Method == "HEAD");
                if (answer?.Status == 103)
                {
                    result.AppendLine(answer.ToString());
                    answer = await connection.ReadAsync(request.Method == "HEAD");
                }

                result.AppendLine(answer?.ToString() ?? "closed");
                if (answer is null || answer["connection"] == "close")
                {
                    connection.Dispose();
                    connections[pair] = null;
                    break;
                }
            }

            _seen.TryRemove((pair, $"{client}"), out var seen);
            return result.Append(seen).ToString();
        }
    }

    public sealed class AtATerminatingGateway(ITestOutputHelper output) : FastPathFuzzTests(output)
    {
        protected override bool IsTerminating => true;
    }

    public sealed class WithAnAuthorizer(ITestOutputHelper output) : FastPathFuzzTests(output), IDisposable
    {
        private readonly ScriptedAuthorizer _authorizer = new();

        public void Dispose() => _authorizer.Dispose();

        private protected override Task GuardAsync(Sidecar destination) => _authorizer.GuardAsync(destination);
    }
}
