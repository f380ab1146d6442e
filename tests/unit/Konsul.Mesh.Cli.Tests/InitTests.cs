using System.Runtime.Versioning;
using System.Text;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Cli.Tests;

[UnsupportedOSPlatform("windows")]
public sealed class InitTests : IDisposable
{
    private const string Roots = """{"Roots":[{"ID":"a","RootCert":"OLD"},{"ID":"b","Active":true,"RootCert":"NEW"}]}""";
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Cluster_KeepsItsSecretsPrivate_AndNeverReplacesThem()
    {
        string[] command = ["init", "cluster", "s1,s2", "2001:db8::3", "--out-dir", _folder.File("it's")];

        Assert.Equal(0, (await CliRun.OfAsync(command)).Code);
        var secrets = await ReadAsync("it's/server/server.env");
        var again = await CliRun.OfAsync(command);

        Assert.Equal((65, secrets), (again.Code, await ReadAsync("it's/server/server.env")));
        Assert.Contains("retry_join: ['s1:7000', 's2:7000', '[2001:db8::3]:7000']", await ReadAsync("it's/server/server.yaml"));
        Assert.Contains(@"it'\''s/ca.pem'", await ReadAsync("it's/admin.env"));
        Assert.Equal([true, false, false], new[] { "server/server.yaml", "server/server.env", "admin.env" }.Select(IsReadableByOthers));

        bool IsReadableByOthers(string name) => File.GetUnixFileMode(_folder.File($"it's/{name}")).HasFlag(UnixFileMode.OtherRead);
    }

    [Fact]
    public async Task Sidecar_GetsTheServersTheRootsAndATokenForItsService()
    {
        using var cli = new ScriptedCli(Roots, """{"SecretID":"secret"}""");

        var run = await cli.RunAsync(
            "init sidecar web -n shop --service-port 80 --app-user www --upstream api:9191 "
            + $"--address https://s1:8501 --out-dir {_folder.Path}");

        Assert.Equal(0, run.Code);
        Assert.Contains("""ServiceIdentities":[{"ServiceName":"shop/web"}]""", cli.Requests[^1].Body);
        Assert.Contains(
            "service: 'shop/web'\nservice_port: 80\napp_user: 'www'\nupstream: ['api:9191']\nserver: ['s1:8503']\n",
            await ReadAsync("sidecar-web.yaml"));
        Assert.Equal(("secret\n", "NEW\nOLD\n"), (await ReadAsync("sidecar-web.token"), await ReadAsync("ca.pem")));
        Assert.False(File.GetUnixFileMode(_folder.File("sidecar-web.token")).HasFlag(UnixFileMode.OtherRead));
    }

    [Fact]
    public async Task Gateway_Terminating_GetsATokenForItsServicesThatReadsTheCatalog()
    {
        using var cli = new ScriptedCli(Roots, "404 ACL not found", "{}", """{"SecretID":"secret"}""");

        var run = await cli.RunAsync($"init gateway shop/egress --kind terminating --for mail --for pay/bank --out-dir {_folder.Path}");

        Assert.Equal((0, "PUT /v1/acl/policy"), (run.Code, cli.Requests[2].Line));
        Assert.Matches("shop/egress.*shop/mail.*pay/bank.*konsul-read-catalog", cli.Requests[^1].Body);
        Assert.Contains("service: 'shop/egress'\nkind: terminating\n", await ReadAsync("gateway-egress.yaml"));
    }

    [Theory]
    [InlineData("", "", "retry_join_wan: ['s1:8503', 's2:8503', 's3:8503']")]
    [InlineData(" --mesh-gateways", " --primary-gateway gw:8443", "retry_join_wan: ['gw:8443']")]
    public async Task Cluster_Secondary_SharesThePrimarysJoinTokenAndOperator(string ofPrimary, string ofSecondary, string join)
    {
        using var cli = new ScriptedCli(Roots);
        var secondary = $"init cluster t1 --primary {_folder.File("a")} --out-dir {_folder.File("b")}";
        await cli.RunAsync($"init cluster s1 s2 s3 --out-dir {_folder.File("a")}{ofPrimary}");
        var path = _folder.File("a/server/server.env");
        var joinToken = (await File.ReadAllLinesAsync(path))[0];
        await File.WriteAllTextAsync(path, (await File.ReadAllTextAsync(path)).ReplaceLineEndings("\r\n"), Encoding.UTF8);

        Assert.Contains("requires --datacenter", (await cli.RunAsync(secondary + ofSecondary)).Error);
        var opposite = ofSecondary.Length > 0 ? "" : " --primary-gateway gw:8443";
        Assert.Contains("--primary-gateway", (await cli.RunAsync($"{secondary} --dc dc2{opposite}")).Error);
        Assert.Equal(0, (await cli.RunAsync($"{secondary} --dc dc2{ofSecondary}")).Code);

        Assert.Contains($"primary_datacenter: 'dc1'\n{join}", await ReadAsync("b/server/server.yaml"));
        Assert.Equal(joinToken + "\n", await ReadAsync("b/server/server.env"));
        Assert.Equal((await ReadAsync("a/admin.env")).Split('\n')[1..], (await ReadAsync("b/admin.env")).Split('\n')[1..]);
    }

    [Fact]
    public async Task Token_IsReplacedByAClone_AndTheOldOneIsNamed()
    {
        await File.WriteAllTextAsync(_folder.File("sidecar-web.token"), $"{Guid.NewGuid()}\r\n");
        using var cli = new ScriptedCli("""{"AccessorID":"old"}""", """{"SecretID":"new"}""");

        var run = await cli.RunAsync($"init token --out-dir {_folder.Path}");

        Assert.Equal((0, "PUT /v1/acl/token/old/clone", "new\n"), (run.Code, cli.Requests[^1].Line, await ReadAsync("sidecar-web.token")));
        Assert.Contains("is old.", run.Error);
    }

    [Fact]
    public async Task TokenDelete_WhileAProxyUsesIt_Warns()
    {
        using var cli = new ScriptedCli("""{"AccessorID":"a"}""", """[{"ProxyID":"web-1","Node":"n1","TokenAccessor":"a"}]""", "true");

        var run = await cli.RunAsync("acl token delete a");

        Assert.Equal((0, "DELETE /v1/acl/token/a"), (run.Code, cli.Requests[^1].Line));
        Assert.Matches("warning: these proxies still used the token.*: web-1 on n1", run.Error);
    }

    [Theory]
    [InlineData("cluster s1 s2", "1, 3, 5 or 7 servers")]
    [InlineData("cluster s1 s2 S1", "named once")]
    [InlineData("cluster s1:7000", "without a port")]
    [InlineData("cluster 10.0.0.999", "IP address")]
    [InlineData("cluster 0.0.0.0", "IP address")]
    [InlineData("cluster localhost s2 s3", "cannot reach")]
    [InlineData("sidecar web --service-port 80 --upstream api:80", "port 80 is given twice")]
    [InlineData("sidecar web --no-port --upstream api:80", "may not listen on port 80")]
    [InlineData("sidecar web --service-port 80 --upstream api:9090", "itself listens on port 9090")]
    [InlineData("sidecar web --service-port 80", "either --app-user")]
    [InlineData("sidecar web --no-port --app-user web --trust-host", "either --app-user")]
    [InlineData("sidecar web --no-port --app-user a:b", "a user's name or ID")]
    [InlineData("sidecar web --trust-host", "either --service-port")]
    [InlineData("gateway out --kind terminating", "needs --for")]
    [InlineData("gateway in --kind ingress --wan-address a.test", "requires --kind mesh")]
    [InlineData("gateway border --kind mesh --listen 8443", "must be ADDR:PORT")]
    [InlineData("cluster t1 --primary-gateway gw:8443", "requires --primary")]
    [InlineData("sidecar ../web --service-port 80", "the service name")]
    [InlineData("sidecar web --service-port 0", "from 1 to 65535")]
    [InlineData("sidecar web --service-port 80 --upstream api", "NAME:LOCAL_PORT")]
    [InlineData("sidecar web --service-port 80 --dc dc2", "instead of --datacenter")]
    public async Task Mistake_IsNamed_BeforeAnythingIsCreated(string command, string reason)
    {
        using var cli = new ScriptedCli(Roots);

        var run = await cli.RunAsync($"init {command} --out-dir {_folder.Path}");

        Assert.Equal((64, 0, 0), (run.Code, cli.Requests.Count, Directory.GetFileSystemEntries(_folder.Path).Length));
        Assert.Contains(reason, run.Error);
    }

    private Task<string> ReadAsync(string name) => File.ReadAllTextAsync(_folder.File(name));
}
