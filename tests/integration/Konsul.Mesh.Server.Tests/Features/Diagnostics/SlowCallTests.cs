using Konsul.Mesh.Model.Traffic;
using Konsul.Mesh.Server.Tests.Features.Rollouts;
using Konsul.Mesh.Server.Tests.Features.Traffic;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Diagnostics;

/// <summary>web calls api, which calls reviews, which has the TCP services db and queue.</summary>
public sealed class SlowCallTests : GuardedServer
{
    private static readonly EdgeReport[] Quick = [.. Above(0.004), Turns("db", 0.001), Turns("queue", 0.001)];

    private static readonly Dictionary<string, EdgeReport[]> Incidents = new()
    {
        ["every query"] = [.. Above(2.3), Turns("db", 2.2), Turns("queue", 0.001)],
        ["one query in ten"] = [.. Above(2.3), Turns("db", 0.001, slowOnes: 2.2), Turns("queue", 0.001)],
        ["many quick queries"] = [.. Above(0.6), Turns("db", 0.02, count: 7500), Turns("queue", 0.001)],
        ["the app itself"] = [.. Above(2.3), Turns("db", 0.001), Turns("queue", 0.008)],
        ["an idle queue"] = [.. Above(0.004), Turns("db", 0.001), Turns("queue", 5)],
    };

    [Theory]
    [InlineData("every query", @"reviews => db became slow 20s ago: most turns take about 2\.\ds, against 1\.\dms before")]
    [InlineData("one query in ten", @"reviews => db became slow 20s ago: its slow turns take about 2\.\ds")]
    [InlineData("many quick queries", @"reviews => db became slow 20s ago: most turns take about 2\dms")]
    [InlineData("the app itself", "api => reviews became slow 20s ago: most requests take about")]
    public async Task DeepestSlowEdge_IsNamedByCheckAndExplain_UntilItRecovers(string incident, string expected)
    {
        await PassAsync(60, Quick);
        await PassAsync(20, Incidents[incident]);

        Assert.Matches($"^warning [^:]*: {expected}[^>]*$", await CheckAsync());
        Assert.Matches($"^warning {expected}.* web => api waits for it", await ExplainAsync("web", "api"));
        await PassAsync(10, Quick);
        Assert.Equal("ok", await CheckAsync());
    }

    [Fact]
    public async Task RareSlowQuery_ThatMissesAReport_KeepsItsWarning()
    {
        EdgeReport[] withOne = [.. WithLongCalls(bucket: 15), Turns("db", 0.001, slowOnes: 3)];
        await PassAsync(60, Quick);
        await PassAsync(15, withOne);

        foreach (var report in new[] { Quick, withOne, withOne })
        {
            await PassAsync(5, report);
            Assert.StartsWith("warning reviews => db", await CheckAsync(), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task LongPolls_RaiseNothing_BlameNoIdleQueue_AndHideNoLaterOutage()
    {
        await PassAsync(30, Quick);
        await PassAsync(30, Incidents["an idle queue"]);
        await PassAsync(120, [.. WithLongCalls(bucket: 18), .. Incidents["an idle queue"].Skip(2)]);
        Assert.Equal("ok", await CheckAsync());
        Assert.Matches("^ok .* may be long polls", await ExplainAsync("web", "api"));

        for (var second = 5; second <= 20; second += 5)
            await PassAsync(5, Hanging("web", "api"), Hanging("api", "reviews"), Waiting("db", second), Turns("queue", 5));

        Assert.Matches("^warning reviews => db: [^>]*> db became slow 20s ago[^>]*$", await CheckAsync());
    }

    [Fact]
    public async Task LongIncident_DoesNotBecomeTheBaseline()
    {
        await PassAsync(240, Quick);
        await PassAsync(900, Incidents["every query"]);

        Assert.Matches("^warning reviews => db became slow 1[3-6]m", await ExplainAsync("reviews", "db"));
    }

    [Fact]
    public async Task Pause_OfTwoReports_RaisesNothing()
    {
        await PassAsync(60, Quick);
        await PassAsync(10, Incidents["every query"]);

        Assert.Equal("ok", await CheckAsync());
    }

    [Fact]
    public async Task BlockingCommand_ThatFallsIdle_IsOnlyANote()
    {
        await PassAsync(60, Quick);
        await PassAsync(60, Incidents["an idle queue"]);

        Assert.Equal("ok", await CheckAsync());
        Assert.Matches("^ok .* may be a blocking command", await ExplainAsync("reviews", "queue"));
    }

    [Fact]
    public async Task QueryThatNeverReturns_IsNamed_AlthoughNoCallEnds_AndNotABlockingCommandThatAlwaysWaited()
    {
        for (var second = 5; second <= 60; second += 5)
            await PassAsync(5, [.. Above(0.004), Turns("db", 0.001), Waiting("queue", second)]);
        EdgeReport[] overdue = [.. Above(0).Select(edge => Hanging(edge.Source, edge.Destination))];
        await PassAsync(5, [.. overdue, Waiting("db", 5), Waiting("queue", 65)]);
        for (var second = 10; second <= 20; second += 5)
            await PassAsync(5, Calls("web", "other"), Calls("api", "other"), Waiting("db", second), Waiting("queue", 60 + second));

        Assert.Matches("^warning reviews => db became slow 20s ago: a client has been waiting for 20s", await ExplainAsync("web", "api"));
        var edge = (await MustAsync("GET /v1/mesh/traffic/edges?to=db&window=2m")).GetProperty("Edges")[0];
        Assert.Matches("""LatencyP50Ms":null.*"Count":3000,"P50Ms":1\.\d+,.*"Waiting":1,"OldestWaitMs":20000""", edge.ToString());
    }

    [Fact]
    public async Task Timeouts_GetTheSlowDatabaseAsTheirCause()
    {
        EdgeReport timedOut = new(Above(2.3)[0]) { Errors = 250, Flags = { ["UT"] = 250 } };
        await PassAsync(60, Quick);
        await PassAsync(20, [timedOut, .. Incidents["every query"].Skip(1)]);

        Assert.Matches("^error .* Cause: reviews => db became slow.* slow queries", await ExplainAsync("web", "api"));
    }

    [Fact]
    public async Task Edges_ThatATokenMayNotRead_AreNotFollowed()
    {
        await PassAsync(60, Quick);
        await PassAsync(20, Incidents["every query"]);
        var token = await Acl.TokenAsync("""service_prefix "" { policy = "read" } service "db" { policy = "deny" }""");

        foreach (var request in new[] { "GET /v1/mesh/check", "GET /v1/mesh/explain?source=web&destination=api" })
        {
            var reply = await SendAsync(request, token: token);
            Assert.Contains("reviews became slow", reply, StringComparison.Ordinal);
            Assert.DoesNotMatch(@"\bdb\b", reply);
        }
    }

    private static EdgeReport[] Above(double seconds) => [Requests("web", "api", seconds), Requests("api", "reviews", seconds)];

    private static EdgeReport Requests(string source, string destination, double seconds) => new(Reports.Sent(source, destination, 250))
    {
        Latency = { LatencyBuckets.Bounds.TakeWhile(bound => bound < seconds).Select(_ => 0UL), 250 },
    };

    /// <summary>Quick requests, and two in a slow bucket.</summary>
    private static EdgeReport[] WithLongCalls(int bucket) =>
    [
        .. Above(0.004).Select(edge => new EdgeReport(edge) { Latency = { new ulong[bucket - edge.Latency.Count], 2 } }),
    ];

    private static EdgeReport Hanging(string source, string destination) =>
        new(Reports.Sent(source, destination, 0)) { Outcomes = new() { Overdue = 4, Unanswered = 4 } };

    private static EdgeReport Turns(string destination, double seconds, ulong count = 250, double? slowOnes = null)
    {
        var turns = new TurnReport { Counts = { [(uint)TurnBuckets.IndexOf(seconds)] = count } };
        if (slowOnes is { } slow)
            turns.Counts[(uint)TurnBuckets.IndexOf(slow)] = count / 10;
        return Connections(destination, turns);
    }

    private static EdgeReport Waiting(string destination, int seconds) =>
        Connections(destination, new() { Waiting = 1, OldestWaitMs = 1000 * (ulong)seconds });

    private static EdgeReport Connections(string destination, TurnReport turns) =>
        new() { Source = "reviews", Destination = destination, Protocol = Protocol.Tcp, Connections = 1, Open = 4, Turns = turns };

    private async Task<string> CheckAsync() => CheckText.Of(await MustAsync("GET /v1/mesh/check"), "calls");

    private async Task<string> ExplainAsync(string source, string destination)
    {
        var steps = (await MustAsync($"GET /v1/mesh/explain?source={source}&destination={destination}")).GetProperty("Steps");
        var traffic = steps.EnumerateArray().Last();
        var details = string.Join(' ', traffic.GetProperty("Details").EnumerateArray());
        return $"{traffic.Text("Status")} {traffic.Text("Message")} {details} {traffic.Text("Fix")}";
    }
}
