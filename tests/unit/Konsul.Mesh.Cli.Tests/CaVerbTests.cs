using System.Text;
using System.Text.Json.Nodes;

namespace Konsul.Mesh.Cli.Tests;

public sealed class CaVerbTests : IAsyncLifetime
{
    private const string Configure = "PUT /v1/connect/ca/configuration";
    private const string Certificate = "-----BEGIN CERTIFICATE-----\r\nAAAA\r\n-----END CERTIFICATE-----";
    private const string Key = "-----BEGIN PRIVATE KEY-----\nBBBB\n-----END PRIVATE KEY-----\n";
    private readonly string _directory = Directory.CreateTempSubdirectory("konsul-ca-").FullName;
    private readonly FakeServer _server = new();

    private JsonNode Sent => JsonNode.Parse(_server.Bodies[_server.Requests.ToList().IndexOf(Configure)])!;

    public async ValueTask InitializeAsync()
    {
        await _server.InitializeAsync();
        _server.On("GET /v1/connect/ca/rotation", """{"ActiveRootID":"aa"}""").On(Configure, "");
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    public async Task Import_SeveralFiles_SendsThemAndMergesTheConfiguration()
    {
        var run = await RunAsync(
            "import", "--cert", Write(Certificate, Encoding.Unicode), "--cert", Write(Certificate), "--key", Write(Key),
            "--password-file", Write(" pass word \r\nignored"));

        Assert.Equal(0, run.Code);
        Assert.True(Sent["Merge"]!.GetValue<bool>());
        Assert.Equal(
            [$"{Certificate}\n{Certificate}\n", Key, " pass word "], Sent["Config"]!.AsObject().Select(p => p.Value!.GetValue<string>()));
        Assert.Contains("already active", run.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("pass word", run.Out + run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task KekRotate_UnreachableServer_NamesItAndTheKeyToKeep()
    {
        _server.On("PUT /v1/connect/ca/kek/rotate", """{"KeyID":"b2","PreviousKeyID":"a1","UnreachableServers":["s3"]}""");

        var run = await RunAsync("kek", "rotate");

        Assert.Equal(0, run.Code);
        Assert.Matches("to b2.*keep a1.*unreachable.*s3", run.Error);
    }

    [Fact]
    public async Task KekStatus_Table_HasARowPerServer()
    {
        _server.On(
            "GET /v1/connect/ca/kek", """{"KeyID":"b2","Servers":[{"Name":"s1","Status":"ok","Source":"file","KeyIDs":["b2","a1"]}]}""");

        Assert.Matches("s1 +ok +file +b2 +a1", (await RunAsync("kek", "status")).Out);
    }

    [Fact]
    public async Task Import_OneFileAndAVariable_TakesKeyAndPasswordFromThem()
    {
        var run = await RunAsync("import", "--cert", Write(Key + Certificate));

        Assert.Equal(0, run.Code);
        Assert.Contains(Key, Sent["Config"]!["PrivateKey"]!.GetValue<string>(), StringComparison.Ordinal);
        Assert.Equal("from the environment", Sent["Config"]!["PrivateKeyPassword"]!.GetValue<string>());
    }

    [Theory]
    [InlineData(Certificate, null, 64, "--key is required")]
    [InlineData(Certificate, Certificate, 65, "contains no private key")]
    [InlineData("0\u0082\u0001", Key, 65, "is not a PEM file")]
    [InlineData(null, Key, 65, "cannot read")]
    public async Task Import_UnusableFile_FailsWithoutARequest(string? certificate, string? key, int code, string error)
    {
        string[] keyOption = key is null ? [] : ["--key", Write(key)];

        var run = await RunAsync(
            ["import", "--cert", certificate is null ? Path.Combine(_directory, "missing") : Write(certificate), .. keyOption]);

        Assert.Equal(code, run.Code);
        Assert.Contains(error, run.Error, StringComparison.Ordinal);
        Assert.Empty(_server.Requests);
    }

    [Fact]
    public async Task Rotate_KeySettingsThatStartNoRotation_StartsOne()
    {
        _server.On("PUT /v1/connect/ca/rotation", """{"RootID":"bb"}""");

        var run = await RunAsync("rotate", "--key-type", "rsa", "--key-bits", "3072", "-o", "name");

        Assert.Equal((0, "bb\n"), (run.Code, run.Out));
        Assert.Equal("""{"PrivateKeyType":"rsa","PrivateKeyBits":3072}""", Sent["Config"]!.ToJsonString());
    }

    [Fact]
    public async Task Rotate_AbortWithAKeyType_IsAUsageError() =>
        Assert.Equal(64, (await RunAsync("rotate", "--abort", "--key-type", "rsa")).Code);

    private string Write(string text, Encoding? encoding = null)
    {
        var path = Path.Combine(_directory, Path.GetRandomFileName());
        File.WriteAllText(path, text, encoding ?? Encoding.UTF8);
        return path;
    }

    private Task<CliRun> RunAsync(params string[] arguments) =>
        CliRun.OfAsync(["ca", .. arguments, "--address", _server.Address], new() { ["KONSUL_CA_KEY_PASSWORD"] = "from the environment" });
}
