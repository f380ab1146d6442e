using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Tests.Control;

/// <summary>Whom a proxy trusts before it has met a server. Any name but localhost stands for a remote server here.</summary>
public sealed class FirstServerTests : IDisposable
{
    private const string Registration = "PUT /v1/agent/service/register";

    private readonly CertFactory _certificates = new();
    private readonly TemporaryFolder _folder = new();

    public void Dispose()
    {
        _certificates.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [InlineData("sidecar --service web --service-port 1 --outbound-addr 127.0.0.1:0")]
    [InlineData("gateway --kind mesh --service border --listen 127.0.0.1:0")]
    [InlineData("gateway --kind ingress --service edge --listen 127.0.0.1")]
    [InlineData("gateway --kind terminating --service egress --listen 127.0.0.1:0")]
    public async Task Start_RemoteServerWithoutRoots_ExitsBeforeItSendsAnything(string command)
    {
        await using var server = await FakeServer.StartAsync(_certificates);
        string[] ports = ["--admin-addr", "127.0.0.1:0", "--agent-addr", "127.0.0.1:0"];

        var (exit, error) = await RunningProxy.RunAsync(
            [.. command.Split(' '), .. ports, "--token", "own", "--server", $"{server.Address},{NameOf(server)}"]);

        Assert.Equal(64, exit);
        Assert.Matches($"{NameOf(server)}.*konsulctl ca roots --pem.*--ca-cert.*--insecure-trust-first-server", error);
        Assert.Empty(server.Requests);
    }

    [Fact]
    public async Task Start_RemoteServerWithItsRoots_Joins()
    {
        await using var server = await FakeServer.StartAsync(_certificates);
        await File.WriteAllTextAsync(_folder.File("ca.pem"), _certificates.Root.ExportCertificatePem());

        await using var proxy = await StartAsync(server, "--ca-cert", _folder.File("ca.pem"));

        Assert.Equal("own", (await server.RequestAsync(Registration)).Token);
    }

    [Fact]
    public async Task Restart_WithCachedRoots_NeedsNoOptionAndJoinsNoOtherMesh()
    {
        string[] cache = ["--cache-dir", _folder.File("cache")];
        await using (var first = await FakeServer.StartAsync(_certificates))
        {
            await using var trusting = await StartAsync(first, [.. cache, "--insecure-trust-first-server"]);
            await first.RequestAsync(Registration);
            await Eventually.TrueAsync(() => File.Exists(Path.Combine(cache[1], "server-roots.pem")), () => trusting.Log);
        }

        using var otherMesh = new CertFactory();
        await using var other = await FakeServer.StartAsync(otherMesh);
        await using var proxy = await StartAsync(other, cache);

        await Eventually.TrueAsync(() => proxy.Log.Contains("Rejected the server certificate", StringComparison.Ordinal), () => proxy.Log);
        Assert.Empty(other.Requests);
    }

    private static string NameOf(FakeServer server) => $"servers.localhost:{server.Port}";

    private static Task<RunningProxy> StartAsync(FakeServer server, params string[] more) => RunningProxy.StartAsync(
        ["--service", "web", "--service-port", "1", "--server", NameOf(server), "--token", "own", "--drain-timeout", "1s", .. more]);
}
