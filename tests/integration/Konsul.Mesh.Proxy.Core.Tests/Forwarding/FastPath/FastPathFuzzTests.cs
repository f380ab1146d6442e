using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;

/// <summary>
/// A pair of sidecars for each lane gets the same requests: valid, odd and hostile, whole and in pieces, one and two at a time, from several
/// clients at once. The app must see the same, so must the client, and the same must be counted. Half of the inputs go to each case.
/// </summary>
public sealed class FastPathFuzzTests(ITestOutputHelper output)
{
    private const int Usual = 8000;
    private const int Clients = 16;
    private static readonly Lane[] Lanes = [Lane.Pipeline, Lane.Fast];
    private static readonly string[] Counted = ["konsul_mesh_requests", "konsul_mesh_request_body", "konsul_mesh_response_body", "konsul_proxy_authz", "konsul_proxy_ratelimit_requests"];
    private readonly CertFactory _certs = new();
    private readonly ConcurrentDictionary<(Lane Lane, string? Client), string> _seen = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Request_InEveryLane_IsTheSameToAppAndClient(bool hasRules)
    {
        var isLong = int.TryParse(Environment.GetEnvironmentVariable("KONSUL_FUZZ"), CultureInfo.InvariantCulture, out var asked);
        var (runs, seed) = isLong ? (asked / 2, Environment.TickCount) : (Usual / 2, 1);
        await using var pipeline = await StartAsync(Lane.Pipeline, hasRules);
        await using var fast = await StartAsync(Lane.Fast, hasRules);
        LanePair[] pairs = [pipeline, fast];

        await Parallel.ForAsync(
            0, Clients, new ParallelOptions { MaxDegreeOfParallelism = Clients }, (client, stop) => CompareAsync(pairs, client, new Random(seed + client), runs / Clients, stop));

        Assert.All(hasRules ? Counted : [], name => Assert.NotEmpty(pipeline.Api.MetricLines(name)));
        foreach (var (lane, pair) in Lanes.Zip(pairs))
        {
            output.WriteLine($"{lane}: {string.Join(", ", Enum.GetValues<Lane>().Select(l => $"{l} {pair.Web.RequestsIn(l)} + {pair.Api.RequestsIn(l)}"))}");
            Assert.All([pair.Web, pair.Api], s => Assert.True(s.RequestsIn(lane) > runs / 20, $"Hardly any took the lane {lane}."));
            await Eventually.HoldsAsync("the same is counted", () => Task.FromResult(CountsOf(pair) == CountsOf(pipeline) ? null : $"{CountsOf(pair)}\n\n{CountsOf(pipeline)}"));
        }
    }

    private static string CountsOf(LanePair pair) => string.Join('\n', new[] { pair.Web, pair.Api }.SelectMany(s => Counted.SelectMany(s.MetricLines)));

    private async Task<LanePair> StartAsync(Lane lane, bool hasRules)
    {
        var pair = await LanePair.StartAsync(_certs, LanePair.Options(lane), (request, sidecar) =>
        {
            _seen.AddOrUpdate((lane, request["x-client"]), _ => $"{request}", (_, before) => $"{before}\n{request}");
            return GeneratedRequest.AnswerTo(request) is { Length: > 0 } answer ? sidecar.WriteAsync(answer) : throw new EndOfStreamException();
        });
        if (hasRules)
        {
            await pair.RouteAsync(
                new RouteRule { Match = new() { QueryParam = [new() { Name = "y", Exact = " " }], Methods = ["PUT"] }, Response = new() { StatusCode = 418 } },
                new RouteRule { Match = new() { PathPrefix = "/a/", Header = [new() { Name = "accept", Exact = "*/*,*/*" }] }, PrefixRewrite = "/c/", Shares = [LanePair.All] },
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

        return pair;
    }

    private async ValueTask CompareAsync(LanePair[] pairs, int client, Random chance, int runs, CancellationToken stop)
    {
        var connections = new MessageStream?[pairs.Length];
        for (var i = 0; i < runs && !stop.IsCancellationRequested; i++)
        {
            var requests = Enumerable.Range(0, chance.Next(20) == 0 ? 2 : 1).Select(_ => GeneratedRequest.Next(chance, client)).ToList();
            var bytes = string.Concat(requests.Select(r => r.Bytes));
            var cut = chance.Next(10) == 0 ? chance.Next(bytes.Length) : 0;

            var results = await Task.WhenAll(Enumerable.Range(0, pairs.Length).Select(p => AskAsync(p, cut == 0 ? [bytes] : [bytes[..cut], bytes[cut..]], requests)));

            if (results.Distinct().Count() > 1)
            {
                Assert.Fail($"{bytes}\n\n{string.Join("\n\n", Lanes.Zip(results, (lane, result) => $"{lane}:\n{result}"))}");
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
                result.AppendLine(answer?.ToString() ?? "closed");
                if (answer is null || answer["connection"] == "close")
                {
                    connection.Dispose();
                    connections[pair] = null;
                    break;
                }
            }

            _seen.TryRemove((Lanes[pair], $"{client}"), out var seen);
            return result.Append(seen).ToString();
        }
    }
}
