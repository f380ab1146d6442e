using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Cli.Tests;

/// <summary>No command passes off as complete what ACLs have filtered.</summary>
public sealed class FilteredResultTests : IAsyncLifetime
{
    private const string Tree = "GET /v1/kv/app/?recurse";
    private const string OneKey = """[{"Key":"app/a","Value":"eA=="}]""";
    private const string Warning = "konsulctl: warning: this result leaves out what the token may not read\n";

    private readonly FakeServer _server = new();

    public ValueTask InitializeAsync() => _server.InitializeAsync();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData("", 404, FilterHeaders.Filtered)]
    [InlineData("", 404, FilterHeaders.MayBeFiltered)]
    [InlineData(OneKey, 200, FilterHeaders.Filtered)]
    public async Task Export_OfKeysThatAreHidden_FailsAndPrintsNothing(string body, int status, string header)
    {
        _server.On(Tree, body, status).WithHeader(Tree, header, "true");

        var run = await RunAsync("kv export app/");

        Assert.Equal(new CliRun(77, "", "konsulctl: cannot export: the token may not read every key under \"app/\"\n"), run);
    }

    [Fact]
    public async Task Export_OfAnEmptyFolder_Succeeds() => Assert.Equal(new CliRun(0, "[]\n", ""), await RunAsync("kv export app/"));

    [Fact]
    public async Task Prune_OfKeysThatAreHidden_FailsBeforeItWrites()
    {
        using var folder = new TemporaryFolder();
        await File.WriteAllTextAsync(folder.File("app.yaml"), "b: 1");
        _server.On(Tree, OneKey).WithHeader(Tree, FilterHeaders.Filtered, "true");

        var run = await RunAsync($"kv apply {folder.File("app.yaml")} --prefix app --prune");

        Assert.Equal(77, run.Code);
        Assert.Equal([Tree], _server.Requests);
    }

    [Theory]
    [InlineData("kv list", "GET /v1/kv/?keys")]
    [InlineData("config list service-defaults -o json", "GET /v1/config/service-defaults")]
    public async Task List_WarnsEvenWhenQuiet(string command, string request)
    {
        Filter(request, "[]");

        var run = await RunAsync($"{command} --quiet");

        Assert.Equal((0, Warning), (run.Code, run.Error));
    }

    [Theory]
    [InlineData("check", 0)]
    [InlineData("check --strict", 1)]
    public async Task Check_OfAPart_FailsIfStrict(string command, int code)
    {
        Filter("GET /v1/mesh/check", """{"Success":true,"Checks":[{"ID":"health","Status":"ok"}]}""");

        var run = await RunAsync(command);

        Assert.Equal((code, $"Checks: 1 ok.\n{Warning}"), (run.Code, run.Error));
    }

    [Fact]
    public async Task Wait_ForAllProxies_OfWhichSomeAreHidden_IsDenied()
    {
        _server.On("GET /ready?ns=default", "ready");
        Filter("GET /v1/mesh/proxies?consistent", """[{"ProxyID":"api-proxy","Node":"n1","Service":"api","SyncedIndex":7}]""");

        Assert.Equal(77, (await RunAsync("wait")).Code);
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 77)]
    public async Task Wait_ForAService_IsDeniedOnlyIfItsOwnSidecarsAreHidden(bool hidesSidecars, int code)
    {
        _server.On("GET /ready?ns=default", "ready").On("GET /v1/health/service/api", """[{"Service":{"ID":"api-1"}}]""");
        _server.On("GET /v1/health/connect/api", "[]");
        Filter("GET /v1/mesh/proxies?consistent&ns=default", "[]");
        if (hidesSidecars)
        {
            Filter("GET /v1/health/connect/api", "[]");
        }

        var run = await RunAsync("wait api");

        Assert.Equal(code, run.Code);
        Assert.DoesNotContain(Warning, run.Error, StringComparison.Ordinal);
    }

    private void Filter(string request, string body) => _server.On(request, body).WithHeader(request, FilterHeaders.Filtered, "true");

    private Task<CliRun> RunAsync(string commandLine) => CliRun.OfAsync([.. commandLine.Split(' '), "--address", _server.Address]);
}
