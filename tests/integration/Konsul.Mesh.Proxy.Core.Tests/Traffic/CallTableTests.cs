using System.Globalization;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.Core.Traffic;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Traffic;

public sealed class CallTableTests
{
    private readonly CallBudget _budget = new();

    public static TheoryData<int> Seeds => [.. Enumerable.Range(0, 24)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Complete_RandomRequestsOnManyEdges_CoversEachAndAddsUp(int seed)
    {
        var random = new Random(seed);
        var edges = Enumerable.Range(0, new[] { 1, 12, 400 }[seed % 3])
            .Select(_ => (Table: new CallTable(_budget, includesPaths: true), Sent: new List<Request>())).ToArray();
        for (var i = 0; i < 4000; i++)
        {
            var (edge, request) = (edges[random.Next(edges.Length)], NextRequest(random, seed));
            edge.Table.Add(request.Method, request.Path, request.Result);
            edge.Sent.Add(request);
        }

        var entries = 0;
        foreach (var (table, sent) in edges)
        {
            var calls = table.Complete();
            entries += calls.Count(c => c is not { Method: "", Path: "", IsPrefix: true });
            Assert.InRange(calls.Count, 0, CallTable.MaxEntries + 1);
            Assert.All(calls, call => Assert.InRange(call.Path.Length, 0, CallTable.MaxPathLength));
            foreach (var result in new[] { CallResult.Success, CallResult.Denied, CallResult.Open })
            {
                var requests = sent.FindAll(r => r.Result == result);
                var counted = calls.FindAll(call => CountOf(call, result) > 0);
                Assert.Equal(requests.Count, counted.Sum(call => CountOf(call, result)));
                Assert.All(requests, request => Assert.Contains(counted, request.IsCoveredBy));
                Assert.All(counted, call => Assert.InRange(CountOf(call, result), 1, requests.Count(r => r.IsCoveredBy(call))));
            }
        }

        Assert.InRange(entries, 1, CallBudget.MaxEntries);
        Assert.Equal(CallBudget.MaxEntries, Enumerable.Range(0, 2 * CallBudget.MaxEntries).Count(_ => _budget.TryTake(0)));
    }

    [Fact]
    public void SessionIdInAPathParameter_IsRemovedAndKeepsThePath()
    {
        var table = new CallTable(new CallBudget(), includesPaths: true);

        table.Add("GET", "/cart;jsessionid=1/items", CallResult.Success);
        table.Add("GET", "/cart;jsessionid=2/items", CallResult.Success);

        Assert.Equal([new CallCount("GET", "/cart;/items", false, 2, 0, 0)], table.Complete());
    }

    [Fact]
    public void Add_AMillionDistinctPaths_MergesThemWithoutAllocatingAndKeepsCommonOnesExact()
    {
        var (table, path, id) = (new CallTable(_budget, includesPaths: true), new char[64], 0);
        void Flood(int count)
        {
            for (var i = 0; i < count; i++)
            {
                // An interpolated string would box the number until its code is optimized.
                var rest = path.AsSpan("/users/".Length);
                "/users/".CopyTo(path);
                id++.TryFormat(rest, out var digits, provider: CultureInfo.InvariantCulture);
                "/orders".CopyTo(rest[digits..]);
                table.Add("GET", path.AsSpan(0, "/users//orders".Length + digits), CallResult.Success);
                if (i % 50 == 0)
                {
                    table.Add("GET", "/users/me", CallResult.Success);
                }
            }
        }

        Flood(1_000_000);
        var allocated = Allocated.By(() => Flood(1000));
        table.Add("DELETE", "/admin/cache", CallResult.Denied);

        var calls = table.Complete();
        Assert.Equal(0, allocated);
        Assert.Equal(["/admin/cache", "/users/", "/users/me"], calls.Select(c => c.Path).Order(StringComparer.Ordinal));
        Assert.Contains(new CallCount("GET", "/users/", IsPrefix: true, id, 0, 0), calls);
        Assert.Contains(new CallCount("GET", "/users/me", IsPrefix: false, id / 50, 0, 0), calls);
    }

    [Fact]
    public void Add_PathThatBecomesFrequentBelowAPrefix_GetsItsOwnEntry()
    {
        var table = new CallTable(_budget, includesPaths: true);
        for (var i = 0; i < 2000; i++)
        {
            table.Add("GET", i > 1000 && i % 10 == 0 ? "/users/me" : $"/users/{i}", CallResult.Success);
        }

        Assert.InRange(Assert.Single(table.Complete(), c => c.Path == "/users/me").Allowed, 90, 99);
    }

    [Theory]
    [InlineData("/files/", 300, true, "/files/")]
    [InlineData("/files/a%2F..%2F..%2Fadmin/", 300, true, "/")]
    [InlineData("/reset/eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiIxIn0.c2ln", 0, true, "/reset/")]
    [InlineData("/shop/cart;session=s3%63ret", 0, true, "/shop/")]
    [InlineData("/patients/alice", 0, false, "/")]
    public void Add_LongSecretOrPrivatePath_IsReportedAsAPrefix(string path, int padding, bool includesPaths, string prefix)
    {
        var table = new CallTable(_budget, includesPaths);

        table.Add("PUT", path + new string('x', padding), CallResult.Success);

        Assert.Equal([new CallCount("PUT", prefix, IsPrefix: true, 1, 0, 0)], table.Complete());
    }

    private static long CountOf(CallCount call, CallResult result) =>
        result switch { CallResult.Denied => call.Denied, CallResult.Open => call.Open, _ => call.Allowed };

    private static Request NextRequest(Random random, int seed)
    {
        string[] methods = ["GET", "GET", "GET", "POST", seed % 4 == 0 ? $"M{random.Next()}{new string('X', random.Next(30))}" : "PUT"];
        string[] odd = ["", ".", "..", "..;", "a%2F..%2F..", "%2e%2E", "a;b", "a%20b", "a\\b", new('x', 200)];
        var segments = Enumerable.Range(0, random.Next(1, 5)).Select(_ => random.Next(12) switch
        {
            0 => odd[random.Next(odd.Length)],
            < 5 => $"{random.Next(1 << (seed + 2))}",
            _ => $"r{random.Next(3)}",
        });
        var path = random.Next(200) switch { 0 => "*", 1 => "", _ => $"/{string.Join('/', segments)}" };
        var result = random.Next(10) switch { 0 => CallResult.Open, < 3 => CallResult.Denied, _ => CallResult.Success };
        return new Request(methods[random.Next(methods.Length)], path, PathReadings.Decoded(path), result);
    }

    private sealed record Request(string Method, string Path, IReadOnlyList<string> Readings, CallResult Result)
    {
        public bool IsCoveredBy(CallCount call) => (call.Method.Length == 0 || call.Method == Method) && (call.IsPrefix
            ? Readings.All(reading => reading.StartsWith(call.Path, StringComparison.Ordinal))
            : Path == call.Path);
    }
}
