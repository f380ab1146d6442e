using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Cli.Tests;

public sealed class SecretVerbTests : IAsyncLifetime
{
    private readonly FakeServer _server = new();

    public ValueTask InitializeAsync() => _server.InitializeAsync();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task Put_ValuesFilesAndStandardInput_AreSentExactly()
    {
        using var folder = new TemporaryFolder();
        var (pem, json) = (Path.Join(folder.Path, "key=1.pem"), Path.Join(folder.Path, "more.json"));
        File.WriteAllText(pem, "one\r\ntwo\n");
        File.WriteAllText(json, "\uFEFF{\"port\":5432}");
        _server.On("PUT /v1/secret/data/a/b%3F", """{"data":{"version":4}}""");

        var run = await RunAsync($@"secret put /a/b? url=x=y empty= at=\@home key=@{pem} in=- @{json} --cas 3", "päss\n");

        Assert.Equal((0, "", "Stored a/b? as version 4.\n"), (run.Code, run.Out, run.Error));
        const string Expected = """
            {"options":{"cas":3},"data":{"url":"x=y","empty":"","at":"@home","key":"one\r\ntwo\n","in":"päss\n","port":5432}}
            """;
        Assert.True(JsonNode.DeepEquals(JsonNode.Parse(Expected), JsonNode.Parse(_server.LastBody)), _server.LastBody);
    }

    [Theory]
    [InlineData("put a k=v hunter2", "", 64, "field 2 must be KEY=VALUE, KEY=@FILE, KEY=-, @FILE or -")]
    [InlineData("put a k=v k=hunter2", "", 64, "field \"k\" is specified twice")]
    [InlineData("put a k=- l=-", "", 64, "standard input can be read only once")]
    [InlineData("put a k=@hunter2", "", 65, @"cannot read the file of field 1: no such file; write \@ for a literal @")]
    [InlineData("put a -", "{\n\"k\":hunter2}", 65, "standard input is not a valid JSON object: syntax error on line 2")]
    [InlineData("put a -", "{\"k\":1,\"k\":2}", 65, "standard input is not a valid JSON object: a key is repeated")]
    [InlineData("put a -", "[]", 65, "standard input must contain a JSON object")]
    [InlineData("destroy a", "", 64, "specify exactly one of --version or --all")]
    [InlineData("undelete a", "", 64, "--version is required; see secret history")]
    [InlineData("delete a --version 1,x", "", 64, "--version must be a positive integer, got \"x\"")]
    public async Task Verb_BadInput_NamesTheCauseButNoValue(string commandLine, string input, int code, string message)
    {
        var run = await RunAsync($"secret {commandLine}", input);

        Assert.Equal((code, $"konsulctl: {message}\n"), (run.Code, run.Error));
        Assert.Empty(_server.Requests);
    }

    [Theory]
    [InlineData("get a", "KEY    VALUE\nhosts  [\"x\"]\nkey    1\\u000a2\n")]
    [InlineData("get a --field key", "1\n2")]
    [InlineData("get a --field hosts", "[\"x\"]")]
    [InlineData("get a --field key -o json", "\"1\\n2\"\n")]
    [InlineData("list team -o name", "team/db\nteam/tls/\n")]
    [InlineData("history a", "VERSION  STATE      CREATED\n10       current    t\n9        deleted    t\n8        destroyed  t\n")]
    public async Task Read_Found_IsPrinted(string commandLine, string expected)
    {
        _server.On("GET /v1/secret/data/a", """{"data":{"data":{"key":"1\n2","hosts":["x"]},"metadata":{"version":10}}}""")
            .On("GET /v1/secret/metadata/team/?list=true", """{"data":{"keys":["tls/","db"]}}""")
            .On("GET /v1/secret/metadata/a", """
                {"data":{"current_version":10,"versions":{"10":{"created_time":"t","deletion_time":""},
                    "8":{"created_time":"t","destroyed":true},"9":{"created_time":"t","deletion_time":"u"}}}}
                """);

        var run = await RunAsync($"secret {commandLine}");

        Assert.Equal((0, expected), (run.Code, run.Out));
    }

    [Theory]
    [InlineData(404, """{"errors":[]}""", 1, "secret \"a\" not found")]
    [InlineData(404, """{"data":{"data":null,"metadata":{"version":2,"deletion_time":"t"}}}""", 1, "version 2 of secret \"a\" is deleted")]
    [InlineData(404, "", 1, "the server has no secrets API; check --address and the server's version")]
    [InlineData(403, """{"errors":["permission denied"]}""", 77, "permission denied")]
    [InlineData(200, """{"data":{"data":{"K":"v"}}}""", 1, "secret \"a\" has no field \"k\"")]
    public async Task Get_Unavailable_NamesTheCause(int status, string body, int code, string message)
    {
        _server.On("GET /v1/secret/data/a", body, status);

        var run = await RunAsync("secret get a --field k");

        Assert.Equal((code, "", $"konsulctl: {message}\n"), (run.Code, run.Out, run.Error));
    }

    [Theory]
    [InlineData("delete a", "DELETE /v1/secret/data/a", "")]
    [InlineData("delete a --version 1,2 --version 3", "PUT /v1/secret/delete/a", """{"versions":[1,2,3]}""")]
    [InlineData("undelete a --version 2", "PUT /v1/secret/undelete/a", """{"versions":[2]}""")]
    [InlineData("destroy a --version 2", "PUT /v1/secret/destroy/a", """{"versions":[2]}""")]
    [InlineData("destroy a --all", "DELETE /v1/secret/metadata/a", "")]
    public async Task Change_Versions_AreSent(string commandLine, string request, string body)
    {
        _server.On(request, "").On("GET /v1/secret/metadata/a", """{"data":{"versions":{"1":{},"2":{},"3":{}}}}""");

        var run = await RunAsync($"secret {commandLine}");

        Assert.Equal((0, request, body), (run.Code, _server.Requests[^1], _server.LastBody));
    }

    [Theory]
    [InlineData("destroy typo --all", "secret \"typo\" not found")]
    [InlineData("destroy a --version 1,2", "version 2 of secret \"a\" not found")]
    [InlineData("undelete a --version 1", "version 1 of secret \"a\" is destroyed")]
    public async Task Change_OfWhatIsNotThere_IsNotReportedAsDone(string commandLine, string message)
    {
        _server.On("GET /v1/secret/metadata/typo", """{"errors":[]}""", 404)
            .On("GET /v1/secret/metadata/a", """{"data":{"versions":{"1":{"destroyed":true}}}}""");

        var run = await RunAsync($"secret {commandLine}");

        Assert.Equal((1, $"konsulctl: {message}\n", 1), (run.Code, run.Error, _server.Requests.Count));
    }

    private Task<CliRun> RunAsync(string commandLine, string input = "") =>
        CliRun.OfAsync([.. commandLine.Split(' '), "--address", _server.Address], input: input);
}
