namespace Konsul.Mesh.Cli.Tests;

public sealed class TrafficVerbTests : IAsyncLifetime
{
    private const string Stats = """
        "Stats":{"Requests":100000,"Errors":1,"Denied":2,"RequestsPerSecond":12.34,"SuccessRate":0.99999,"LatencyP50Ms":0.5,
        "LatencyP95Ms":42,"LatencyP99Ms":1500,"Connections":0,"OpenConnections":0,"Flags":{"INT":2}}
        """;

    private const string Event = """{"Time":"2030-01-01T08:00:01.5Z","Direction":"inbound","Source":"web","Destination":"api","""
        + """ "Protocol":"http","Method":"GET","Path":"/a\u001b","Status":200,"DurationMs":1.5,"Headers":{"cookie":"****"},"Skipped":4}""";

    private readonly FakeServer _server = new();

    public ValueTask InitializeAsync() => _server.InitializeAsync();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task Stat_OneFailureAndAGap_RoundsSuccessDownAndWarns()
    {
        _server.On("GET /v1/mesh/traffic/services?window=5m", $$"""
            {"Window":{"Gaps":[{"Kind":"not-reporting","Message":"db is silent"}]},
             "Services":[{"Name":"api","Instances":3,"Meshed":2,{{Stats}},"Subsets":[{}]}]}
            """);

        var run = await RunAsync("stat", "--window", "5m");

        Assert.Equal(
            """
            NAME  MESHED  SUCCESS  RPS   P50    P95   P99   DENIED  OPEN  FLAGS
            api   2/3     99.99%   12.3  0.5ms  42ms  1.5s  2       0     INT=2

            """,
            run.Out);
        Assert.Equal((0, "konsulctl: warning: db is silent\n"), (run.Code, run.Error));
    }

    [Theory]
    [InlineData("", "")]
    [InlineData("5m", "konsulctl: warning: began 9s ago\n")]
    public async Task Stat_OnAYoungMesh_WarnsOnlyOfAWindowThatWasAskedFor(string window, string warning)
    {
        _server.On($"GET /v1/mesh/traffic/services{(window == "" ? "" : $"?window={window}")}", $$"""
            {"Window":{"Gaps":[{"Kind":"before-start","Message":"began 9s ago"}]},"Services":[{"Name":"api",{{Stats}},"Subsets":[{}]}]}
            """);

        var run = await RunAsync(window == "" ? ["stat"] : ["stat", "--window", window]);

        Assert.Equal((0, warning), (run.Code, run.Error));
    }

    [Theory]
    [InlineData("x:1", "\"Exact\":true,", 0, "")]
    [InlineData("x", "", 64, "NAME:VALUE")]
    [InlineData("Authorization:Bearer eyJh.eyJp.c2ln", "", 64, "--jwt")]
    public async Task Explain_HeaderAndJwt_AreNeverIgnored(string header, string exact, int code, string error)
    {
        _server.On(
            "GET /v1/mesh/explain?source=web&destination=api&method=&path=&header=x%3A1&jwt=idp",
            $$"""{ {{exact}} "Success":true,"Steps":[]}""");

        var run = await RunAsync("explain", "web", "api", "-H", header, "--jwt", "idp");

        Assert.Equal(code, run.Code);
        Assert.Contains(error, run.Error);
    }

    [Theory]
    [InlineData("dc1", "", "SOURCE DESTINATION PROTOCOL")]
    [InlineData("dc2", "v2", "SOURCE SOURCE_DC DESTINATION DC SUBSET PROTOCOL")]
    public async Task Edges_DatacentersAndSubsets_HaveColumnsOnlyIfUsed(string datacenter, string subset, string columns)
    {
        _server.On("GET /v1/mesh/traffic/edges?to=prod%2Fapi", $$"""
            {"Edges":[{"Source":"","SourceDatacenter":"dc1","Destination":"prod/api","Datacenter":"{{datacenter}}","Subset":"{{subset}}",
              "Protocol":"http",{{Stats}}}]}
            """);

        var run = await RunAsync("edges", "--to", "prod/api");

        Assert.Matches($"^{columns.Replace(" ", " +", StringComparison.Ordinal)} .*\n\\(external\\) ", run.Out);
    }

    [Fact]
    public async Task Tap_Count_PrintsThatManyRequestsWithoutControlCharacters()
    {
        _server.On("GET /v1/mesh/tap?service=api&method=GET&headers=", $"\n{Event}\n{Event}\n");

        var run = await RunAsync("tap", "api", "--method", "GET", "--headers", "--count", "1");

        Assert.Equal((0, "08:00:01.500  in   web => api  200  1.5ms  GET /a\\u001b  skipped=4\n    cookie: ****\n"), (run.Code, run.Out));
    }

    [Theory]
    [InlineData("{\"Error\":\"Any wording\",\"Code\":\"permission-denied\"}\n", 77, "the tap ended: Any wording")]
    [InlineData("{\"Error\":\"The server is shutting down\"}\n", 1, "shutting down")]
    [InlineData("{\"Time\":", 1, "truncated")]
    [InlineData("", 1, "the server ended the tap")]
    public async Task Tap_StreamEnds_FailsWithTheCause(string end, int code, string cause)
    {
        _server.On("GET /v1/mesh/tap?service=api", $"{Event}\n{end}");

        var run = await RunAsync("tap", "api", "-o", "json");

        Assert.Equal((code, $"{Event}\n"), (run.Code, run.Out));
        Assert.Contains(cause, run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("stat", 1, "does not collect traffic")]
    [InlineData("stat api --by route", 1, "does not break down traffic")]
    [InlineData("stat api --by path", 64, "--by must be route, status or instance")]
    [InlineData("stat --to api --by route", 64, "--by needs the called service")]
    [InlineData("tap api", 1, "does not collect traffic")]
    [InlineData("edges --window 5", 64, "--window must be a duration")]
    [InlineData("stat --to a/b/c", 64, "the service name \"a/b/c\"")]
    [InlineData("tap api --rate 0", 64, "--rate must be between 1 and 500")]
    public async Task Run_OlderServerOrBadOption_NamesTheCause(string command, int code, string cause)
    {
        var run = await RunAsync(command.Split(' '));

        Assert.Equal(code, run.Code);
        Assert.Contains(cause, run.Error, StringComparison.Ordinal);
    }

    private Task<CliRun> RunAsync(params string[] arguments) => CliRun.OfAsync([.. arguments, "--address", _server.Address]);
}
