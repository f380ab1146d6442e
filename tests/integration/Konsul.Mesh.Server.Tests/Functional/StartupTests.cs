using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Server.Startup;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Functional;

public sealed class StartupTests
{
    [Theory]
    [InlineData("", 64, "--data-dir is required")]
    [InlineData("--dev --bootstrap-expect 3", 64, "--bootstrap-expect 3 requires --retry-join")]
    [InlineData("--dev --retry-join a", 64, "--retry-join: \"a\" is not host:port")]
    [InlineData("--dev --join-token short", 64, "--join-token must have 16 to 1024 characters")]
    [InlineData("--dev --log etcd", 64, "--log etcd requires --etcd-endpoints")]
    [InlineData("--dev --etcd-endpoints a:1", 64, "--etcd-endpoints requires --log etcd")]
    [InlineData("--dev --log etcd --etcd-endpoints ftp://a:1", 64, "--etcd-endpoints must be HOST:PORT")]
    [InlineData("--dev --log etcd --etcd-endpoints a:1 --etcd-user u", 64, "must be set together")]
    [InlineData("--dev --log etcd --etcd-endpoints a:1 --etcd-cert c", 64, "must be set together")]
    [InlineData("--dev --log etcd --etcd-endpoints http://a:1 --etcd-ca-cert c", 64, "require https endpoints")]
    [InlineData("--dev --log etcd --etcd-endpoints a:1 --etcd-ca-cert /no/such.pem", 65, "Cannot load /no/such.pem for etcd TLS")]
    [InlineData("--dev --log etcd --etcd-endpoints a:1 --etcd-user u --etcd-password-file /no/such", 65, "cannot read the etcd password file")]
    [InlineData("--dev --log etcd --etcd-endpoints a:1 --etcd-prefix /", 64, "--etcd-prefix must be")]
    [InlineData("--dev --acl-default-policy maybe", 64, "--acl-default-policy")]
    [InlineData("--dev --node-id bad/name", 64, "--node-id")]
    [InlineData("--dev --leaf-ttl 1ms", 64, "--leaf-ttl must be at least 1s")]
    [InlineData("--dev --http-addr nowhere", 64, "http-addr")]
    [InlineData("--dev --dns-addr nowhere", 64, "dns-addr")]
    [InlineData("--dev --dns-domain a..b", 64, "--dns-domain")]
    [InlineData("--dev --dns-service-ttl api", 64, "dns-service-ttl")]
    [InlineData("--dev --dns-recursors example.com", 64, "dns-recursors")]
    [InlineData("--dev --dns-recursors 127.0.0.1:8600", 64, "--dns-recursors must not include this server's own address")]
    [InlineData("--dev --dns-recursor-timeout 0s", 64, "--dns-recursor-timeout must be at least 1ms")]
    [InlineData("--dve", 64, "--dve")]
    public async Task Run_BadOptions_ExitsWithOneLine(string arguments, int code, string part)
    {
        var (exit, error) = await RunAsync(arguments.Split(' ', StringSplitOptions.RemoveEmptyEntries));

        Assert.Equal(code, exit);
        var line = Assert.Single(error.Split('\n', StringSplitOptions.RemoveEmptyEntries), l => l.StartsWith("konsul-server:", StringComparison.Ordinal));
        Assert.Contains(part, line, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Run_EtcdPasswordInLatin1_IsRefused()
    {
        using var folder = new TemporaryFolder();
        var file = folder.File("password");
        await File.WriteAllTextAsync(file, "päss\n", Encoding.Latin1);
        string[] etcd = ["--log", "etcd", "--etcd-endpoints", $"127.0.0.1:{FreePorts.Next()}", "--etcd-user", "u"];

        var (exit, error) = await RunAsync(["--dev", .. etcd, "--etcd-password-file", file]);

        Assert.Equal(65, exit);
        Assert.Contains("cannot read the etcd password file: line 1: invalid UTF-8", error, StringComparison.Ordinal);
    }

    /// <summary>
    /// Clients may write as soon as the port is open, before the server's node is registered. The clock is frozen because the server waits
    /// only 7 s for it.
    /// </summary>
    [Fact]
    public async Task Register_WhileTheServerStarts_WaitsForItsNode()
    {
        using var client = new HttpClient();
        using var body = new StringContent("""{"Name":"early"}""");
        Task<HttpResponseMessage>? early = null;

        await using var server = await TestServer.StartAsync(
            new ManualTimeProvider(),
            bound: s => early = client.PutAsync(new Uri(string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{s.HttpPort}/v1/agent/service/register")), body));

        using var reply = await early!;
        Assert.Equal("", await reply.Content.ReadAsStringAsync());
        Assert.Equal(HttpStatusCode.OK, reply.StatusCode);
    }

    /// <summary>The initial token must work as soon as the port is open.</summary>
    [Fact]
    public async Task Read_WithTheInitialTokenWhileTheServerStarts_WaitsForThatToken()
    {
        using var client = new HttpClient();
        client.DefaultRequestHeaders.Add("X-Consul-Token", "of-the-start");
        Task<string>? early = null;

        await using var server = await TestServer.StartAsync(
            new ManualTimeProvider(),
            change: s => s with { AclEnabled = true, AclAllowsByDefault = false, ManagementToken = "of-the-start" },
            bound: s => early = client.GetStringAsync(new Uri(string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{s.HttpPort}/v1/acl/token/self"))));

        Assert.Contains("Initial Management Token", await early!, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Run_PortTaken_Exits69()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var port = ((IPEndPoint)taken.LocalEndpoint).Port.ToString(CultureInfo.InvariantCulture);

        var (exit, error) = await RunAsync("--dev", "--http-addr", $"127.0.0.1:{port}", "--grpc-addr", "127.0.0.1:0");

        Assert.Equal(69, exit);
        Assert.Contains(port, error, StringComparison.Ordinal);
    }

    private static async Task<(int Exit, string Error)> RunAsync(params string[] arguments)
    {
        using var output = new MemoryStream();
        using var error = new MemoryStream();
        var exit = await ServerProgram.RunAsync(new ProcessEnvironment(arguments, new Dictionary<string, string>(), output, error));
        return (exit, Encoding.UTF8.GetString(error.ToArray()));
    }
}
