using System.Text;

namespace Konsul.Mesh.Cli.Tests;

public sealed class PolicyNamespaceTests : IAsyncLifetime
{
    private readonly FakeServer _server = new();
    private readonly string _file = Path.GetTempFileName();

    public ValueTask InitializeAsync() => _server.InitializeAsync();

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        File.Delete(_file);
    }

    [Fact]
    public async Task ConfigWrite_NamespaceOption_AppliesToEntriesThatNameNone()
    {
        _server.On("PUT /v1/config?ns=default", "true");
        await File.WriteAllTextAsync(_file, "Kind: service-defaults\nName: a\n---\nKind: service-defaults\nName: b\nNamespace: default\n");

        var run = await CliRun.OfAsync(["config", "write", _file, "-n", "prod", "--address", _server.Address]);

        Assert.Equal(0, run.Code);
        Assert.Equal(
            ["""{"Kind":"service-defaults","Name":"a","Namespace":"prod"}""", """{"Kind":"service-defaults","Name":"b"}"""],
            _server.Bodies.Select(b => Encoding.UTF8.GetString(b)));
    }

    [Fact]
    public async Task RouteExplain_FollowsARedirectIntoAnotherNamespace()
    {
        await File.WriteAllTextAsync(_file, "Kind: service-resolver\nName: api\nRedirect: {Namespace: staging}\n");

        var run = await CliRun.OfAsync(
            ["route", "explain", "GET", "http://api/", "--dir", _file, "-n", "prod", "-o", "name", "--address", _server.Address]);

        Assert.Equal("api.staging.default.dc1\n", run.Out);
    }

    [Fact]
    public async Task IntentionList_ShowsQualifiedNames()
    {
        _server.On(
            "GET /v1/connect/intentions", """[{"SourceNS":"prod","SourceName":"*","DestinationNS":"default","DestinationName":"a"}]""");

        Assert.Equal("prod/* a\n", (await CliRun.OfAsync(["intention", "list", "-o", "name", "--address", _server.Address])).Out);
    }

    [Fact]
    public async Task Migrate_FromConsulEnterprise_CopiesIntentionsOfEveryNamespaceWithWildcardsLast()
    {
        await using var consul = new FakeServer();
        await consul.InitializeAsync();
        string[] destinations =
            ["\"Name\":\"*\",\"Namespace\":\"*\"", "\"Name\":\"*\",\"Namespace\":\"a\"", "\"Name\":\"db\",\"Namespace\":\"a\""];
        var entries = destinations.Select(d => $$"""{"Kind":"service-intentions",{{d}},"Sources":[{"Name":"web","Action":"allow"}]}""");
        consul.On("GET /v1/status/leader", "\"10.0.0.1:8300\"").On("GET /v1/namespaces", """[{"Name":"default"},{"Name":"a"}]""")
            .On("GET /v1/config/service-intentions?ns=*", $"[{string.Join(',', entries)}]");
        _server.On("GET /v1/status/leader", "\"10.0.0.2:7000\"").On("PUT /v1/config?cas=0", "true");

        var run = await CliRun.OfAsync(["migrate", "--only", "intentions", "--from", consul.Address, "--address", _server.Address]);

        Assert.True(run.Code == 0, run.Out + run.Error);
        var written = _server.Bodies.Where(b => b.Length > 0).Select(b => Model.ConfigEntries.ConfigEntryReader.Read(b).Name);
        Assert.Equal(["a/db", "a/*", "*/*"], written);
    }
}
