using System.Text.Json.Nodes;

namespace Konsul.Mesh.Cli.Tests;

/// <summary>What <c>kv import</c> writes for an entry, and what it refuses.</summary>
public sealed class KvImportTests : IAsyncLifetime
{
    private const string Good = """{"key":"first","value":"eA=="}""";

    private readonly FakeServer _server = new FakeServer().On("PUT /v1/txn", "{}");

    public ValueTask InitializeAsync() => _server.InitializeAsync();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData("staging", "app/color", "staging/app/color")]
    [InlineData("/staging/", "app/color", "staging/app/color")]
    [InlineData("staging", "app/", "staging/app/")]
    [InlineData("staging", "/lead", "staging/lead")]
    [InlineData("/", "app/color", "app/color")]
    public async Task Prefix_IsAFolder(string prefix, string key, string written)
    {
        await ImportAsync($$"""[{"key":"{{key}}","value":null}]""", "--prefix", prefix);

        Assert.Equal(written, (string?)Assert.Single(Operations())["Key"]);
    }

    [Fact]
    public async Task EntryWithANamespace_IsWrittenThere()
    {
        var large = Convert.ToBase64String(new byte[400_000]);
        _server.On("PUT /v1/kv/large?flags=0&ns=team", "true");

        var run = await ImportAsync($$"""
            [{"key":"a","value":"eA=="}, {"key":"a","value":"eQ==","namespace":"team","partition":"default"},
             {"Key":"large","Value":"{{large}}","Namespace":"team","ModifyIndex":7}]
            """);

        Assert.Equal((0, "Imported 3 keys.\n"), (run.Code, run.Error));
        Assert.Equal([null, "team"], Operations().Select(operation => (string?)operation["Namespace"]));
    }

    [Theory]
    [InlineData("""{"key":"port","value":8080}""", "has a value that is not a string")]
    [InlineData("""{"key":"on","value":true}""", "has a value that is not a string")]
    [InlineData("""{"key":"list","value":["blue"]}""", "has a value that is not a string")]
    [InlineData("""{"key":["a","b"],"value":""}""", "has a key that is not a string")]
    [InlineData("""{"key":"a","vaule":"eA=="}""", "has the unknown field \"vaule\"")]
    [InlineData("""{"key":"a","value":"eA==","Value":"eQ=="}""", "repeats a field")]
    [InlineData("""{"key":"first","value":"eQ==","namespace":"team"}""", "repeats the key \"first\"")]
    [InlineData("""{"key":"a","value":"","namespace":"other"}""", "is of the namespace other, but the command's namespace is team")]
    [InlineData("""{"key":"a","value":"","namespace":"a b"}""", "has the namespace \"a b\"")]
    [InlineData("""{"key":"a","value":"","partition":"eu"}""", "is of another partition")]
    [InlineData("""{"key":"\ud800","value":""}""", "has a \\u escape")]
    [InlineData("\"a\"", "must be an object")]
    public async Task EntryThatWouldBeMisread_IsNamedBeforeAnythingIsWritten(string entry, string cause)
    {
        var run = await ImportAsync($"[{Good},{entry}]", "--namespace", "team");

        Assert.Equal(65, run.Code);
        Assert.StartsWith($"konsulctl: entry 2 of the input {cause}", run.Error, StringComparison.Ordinal);
        Assert.Empty(_server.Requests);
    }

    [Fact]
    public async Task ValueAboveTheServersLimit_IsRefusedBeforeOthersAreWritten()
    {
        _server.On("PUT /v1/kv/large?flags=0", "Request body too large", 413);
        var small = Enumerable.Range(0, 100).Select(i => $$"""{"key":"k{{i}}","value":""},""");

        var run = await ImportAsync($$"""[{{string.Concat(small)}}{"key":"large","value":"{{new string('A', 800_000)}}"}]""");

        Assert.Equal((1, "konsulctl: stopped after 0 of 101 keys: Request body too large\n"), (run.Code, run.Error));
        Assert.Single(_server.Requests);
    }

    [Fact]
    public async Task AddressOfSomethingElse_Fails()
    {
        _server.On("PUT /v1/txn", "", 404);

        Assert.Equal(1, (await ImportAsync($"[{Good}]")).Code);
    }

    private IEnumerable<JsonNode> Operations() => JsonNode.Parse(_server.LastBody)!.AsArray().Select(operation => operation!["KV"]!);

    private Task<CliRun> ImportAsync(string input, params string[] options) =>
        CliRun.OfAsync(["kv", "import", "-", "--address", _server.Address, .. options], input: input);
}
