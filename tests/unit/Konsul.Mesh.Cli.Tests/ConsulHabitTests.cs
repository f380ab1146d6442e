using System.Text;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Cli.Tests;

/// <summary>Command lines and files that users bring from Consul.</summary>
public sealed class ConsulHabitTests : IAsyncLifetime
{
    private readonly FakeServer _server = new();
    private readonly TemporaryFolder _folder = new();

    public ValueTask InitializeAsync() => _server.InitializeAsync();

    public ValueTask DisposeAsync()
    {
        _folder.Dispose();
        return _server.DisposeAsync();
    }

    [Theory]
    [InlineData("kv set /app/db/host x", "PUT /v1/kv/app/db/host")]
    [InlineData("kv get //a", "GET /v1/kv/a")]
    [InlineData("kv get a///./b", "GET /v1/kv/a/%2F%2F%2E/b")]
    [InlineData("kv delete /a/ --recurse", "DELETE /v1/kv/a/?recurse")]
    [InlineData("kv list /", "GET /v1/kv/?keys")]
    [InlineData("kv export /a", "GET /v1/kv/a?recurse")]
    [InlineData("kv versions /a", "GET /v1/kv/a?versions")]
    [InlineData("session destroy ..", "PUT /v1/session/destroy/%2E%2E")]
    public async Task Path_SlashesAndDots_NeedNoRedirect(string commandLine, string request)
    {
        await RunAsync(commandLine.Split(' '));

        Assert.Equal([request], _server.Requests);
    }

    [Theory]
    [InlineData("kv delete / --recurse")]
    [InlineData("lock /")]
    public async Task Path_OnlyASlash_DoesNotAddressTheWholeStore(string commandLine)
    {
        Assert.Equal(64, (await RunAsync(commandLine.Split(' '))).Code);
        Assert.Empty(_server.Requests);
    }

    [Theory]
    [InlineData("migrate --from http://u:s3cret@127.0.0.1:1")]
    [InlineData("kv list prefix --addr=http://u:s3cret@127.0.0.1:1")]
    public async Task Error_AddressWithAPassword_IsMasked(string commandLine)
    {
        var run = await RunAsync(commandLine.Split(' '));

        Assert.Equal(64, run.Code);
        Assert.Contains("http://****@127.0.0.1:1", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task KvImport_Base64FullOfPlusSigns_StaysWithinTheTransactionLimit()
    {
        _server.On("PUT /v1/txn", "{}");

        await CliRun.OfAsync(
            ["kv", "import", "-", "--address", _server.Address], input: $$"""[{"key":"a","value":"{{new string('+', 200_000)}}"}]""");

        Assert.InRange(_server.LastBytes.Length, 200_000, 512 * 1024);
    }

    [Theory]
    [InlineData("backup create --output FILE", false)]
    [InlineData("backup create -o FILE --format json", true)]
    [InlineData("snapshot save --output FILE -o json", true)]
    [InlineData("snapshot save FILE --output json", true)]
    [InlineData("-o json snapshot save FILE", true)]
    public async Task SnapshotSave_Output_IsAFileOrAFormat(string commandLine, bool json)
    {
        _server.On("GET /v1/snapshot", TestSnapshot.Whole);
        var path = _folder.File("backup.tar.gz");

        var run = await RunAsync([.. commandLine.Split(' ').Select(word => word == "FILE" ? path : word)]);

        Assert.Equal((0, json, true), (run.Code, run.Out.StartsWith('{'), File.Exists(path)));
    }

    [Fact]
    public async Task SnapshotInspect_NumericVersion_ShowsTheProgramVersion()
    {
        var path = Archive("""{"ID":"3-42","Index":42,"Term":3,"Version":1000,"KonsulVersion":"0.2.0","Size":5}""", TestSnapshot.State);

        var run = await RunAsync("snapshot", "inspect", path, "-o", "json");

        Assert.Equal((0, ""), (run.Code, run.Error));
        Assert.Contains("\"Version\": \"0.2.0\"", run.Out, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("inspect", 0)]
    [InlineData("restore", 65)]
    public async Task Snapshot_OfConsul_IsNamedAndPointsToMigrate(string verb, int code)
    {
        var path = Archive("""{"Version":1,"ID":"2-9-1","Index":9,"Term":2,"Size":12}""", [0x81, 0xa9, .. "LastIndex"u8, 9]);

        var run = await RunAsync("snapshot", verb, path);

        Assert.Equal(code, run.Code);
        Assert.Matches("is a Consul snapshot.*konsulctl migrate --from", run.Error);
        Assert.Empty(_server.Requests);
    }

    [Theory]
    [InlineData("kv export --recurse", "--recurse")]
    [InlineData("kv get -recurse app/", "-recurse")]
    [InlineData("kv set a --base64", "--base64")]
    [InlineData("service register --name api --tag x", "--tag")]
    [InlineData("service register -name=api --port 1", "-name")]
    [InlineData("secret put a b=c --password=s3cret", "--password")]
    [InlineData("lock a --shell true", "--shell")]
    public async Task UnknownOption_IsNeverAnArgument(string commandLine, string option)
    {
        var run = await RunAsync(commandLine.Split(' '));

        Assert.Equal(64, run.Code);
        Assert.Contains($"unknown option \"{option}\"", run.Error, StringComparison.Ordinal);
        Assert.Empty(_server.Requests);
    }

    [Theory]
    [InlineData("-5")]
    [InlineData("-Xmx512m")]
    [InlineData("-----BEGIN X-----")]
    [InlineData("--a --b")]
    [InlineData("-ojson", "--", "--flag")]
    public async Task Value_WithADash_IsStored(params string[] words)
    {
        await CliRun.OfAsync(["--address", _server.Address, "kv", "set", "a", .. words]);

        Assert.Equal(words[^1], _server.LastBody);
    }

    [Fact]
    public async Task Register_Meta_IsSent()
    {
        Assert.Equal(64, (await RunAsync("service register api --port 1 --meta x".Split(' '))).Code);
        await RunAsync("service register --meta v=2 --meta q=a=b api --port 1".Split(' '));

        Assert.Contains("""
            "Meta":{"v":"2","q":"a=b"}
            """, _server.LastBody, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("kv", "import", """[{"key":"web","flags":0,"value":""}]""")]
    [InlineData("query", "create", """{"Name":"web"}""")]
    public async Task JsonFile_SavedByPowerShell_IsRead(string group, string verb, string json)
    {
        File.WriteAllText(_folder.File("a.json"), json, Encoding.Unicode);

        await RunAsync(group, verb, _folder.File("a.json"));

        Assert.Contains("\"web\"", _server.LastBody, StringComparison.Ordinal);
    }

    private string Archive(string meta, byte[] state)
    {
        File.WriteAllBytes(_folder.File("a.snap"), TestSnapshot.Zip(TestSnapshot.Tar(TestSnapshot.Parts(meta, state))));
        return _folder.File("a.snap");
    }

    private Task<CliRun> RunAsync(params string[] arguments) => CliRun.OfAsync([.. arguments, "--address", _server.Address]);
}
