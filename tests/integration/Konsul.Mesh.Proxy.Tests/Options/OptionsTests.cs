namespace Konsul.Mesh.Proxy.Tests.Options;

public sealed class OptionsTests
{
    public static TheoryData<string, string> Wrong() => new()
    {
        { "", "missing command" },
        { "gateway --service gw", "--kind is required" },
        { "gateway --kind terminating --service gw --trusted-hops 1", "--trusted-hops requires --kind ingress" },
        { "gateway --kind mesh --service gw --response-cache-mib 1", "--response-cache-mib requires --kind ingress" },
        { "gateway --kind ingress --service gw --response-cache-mib -1", "--response-cache-mib must be" },
        { "gateway --kind mesh --service gw --trusted-proxies 10.0.0.0/8", "--trusted-proxies requires --kind ingress" },
        { "gateway --kind ingress --service gw --trusted-proxies 10/8", "must be an IP address or a CIDR range" },
        { "gateway --kind ingress --service gw --trusted-headers X-Real-IP", "--trusted-headers requires --trusted-proxies" },
        { "gateway --kind ingress --service gw --trusted-hops 1 --trusted-headers NONE,X-Real-IP", "either names or none" },
        { "gateway --kind ingress --service gw --trusted-hops 1 --trusted-headers Proxy", "must be one of X-Real-IP" },
        { "gateway --kind ingress --service gw --client-headers Forwarded", "must be one of X-Real-IP" },
        { "gateway --kind ingress --service gw --proxy-protocol-https-port 443", "requires --proxy-protocol-from" },
        { "gateway --kind ingress", "--service is required" },
        { "gateway --kind ingress --service gw --listen here", "--listen must be an IP address" },
        { "gateway --kind ingress --service gw --cert-file a.pem", "--key-file must be set together" },
        { "gateway --kind ingress --service gw --trusted-hops -1", "--trusted-hops must be" },
        { "gateway --kind terminating --service gw --forward-client-cert", "--forward-client-cert requires --kind ingress" },
        { "sidecar --sidecar-for a --forward-client-cert", "--forward-client-cert requires --trusted-hops" },
        { "sidecar", "--sidecar-for and --service" },
        { "sidecar --sidecar-for a --service b --service-port 1", "--sidecar-for and --service" },
        { "sidecar --sidecar-for a --upstream b:1", "--upstream requires --service" },
        { "sidecar --service web --protocol http", "--service-port is required with --protocol" },
        { "sidecar --service web --check-http /up", "--service-port is required with --check-http" },
        { "sidecar --service web --app-user no-such-user", "who is no user of this host" },
        { "sidecar --service web --app-user 61200", "a dynamic user" },
        { "sidecar --service web --health-addr automatic", "--health-addr must be auto, or HOST:PORT" },
        { "sidecar --service w!eb --service-port 1", "--service may contain only" },
        { "sidecar --service web --service-port 0", "--service-port must be" },
        { "sidecar --service web --service-port http", "--service-port must be" },
        { "sidecar --service web --service-port 1 --upstream api", "--upstream must be NAME:LOCAL_PORT" },
        { "sidecar --service web --service-port 1 --upstream api:0", "--upstream has a local port" },
        { "sidecar --service web --service-port 1 --upstream a_:1", "--upstream has a service name" },
        { "sidecar --service web --service-port 1 --upstream api:1:d/c", "--upstream has a datacenter" },
        { "sidecar --service web --service-port 1 --upstream a:1 --upstream b:1", "local port 1 twice" },
        { "sidecar --service web --service-port 1 --node a/b", "--node may contain only" },
        { "sidecar --service web --service-port 1 --protocol smtp", "--protocol must be one of" },
        { "sidecar --service web --service-port 1 --server nowhere", "--server must be HOST:PORT" },
        { "sidecar --service web --service-port 1 --agent-addr 0.0.0.0:8502", "--agent-addr must be a loopback address" },
        { "sidecar --service web --service-port 1 --service-address a:b:c:d", "--service-address must be" },
        { "sidecar --service web --service-port 1 --inbound-addr example.org:1", "--inbound-addr must be HOST:PORT with an IP address" },
        { "sidecar --service web --service-port 1 --drain-timeout soon", "--drain-timeout must be a duration" },
        { "sidecar --sidecar-for a --max-connections 0", "--max-connections must be an integer of at least 1" },
        { "sidecar --sidecar-for a --head-timeout 0s", "--head-timeout must be greater than 0s" },
        { "sidecar --service a/b/c --service-port 1", "--service may contain only" },
        { "sidecar --service web --service-port 1 --pod prod/web-0", "--pod requires --sidecar-for" },
        { "sidecar --sidecar-for a --pod web-0", "--pod must be NAMESPACE/NAME" },
        { "sidecar --sidecar-for a --login-method k8s", "--login-bearer-token-file must be set together" },
        { "sidecar --sidecar-for a --login-method k8s --login-bearer-token-file f --token t", "cannot be combined with --token" },
        { "sidecar --sidecar-for a --app-probes {}", "--app-probes requires --health-addr" },
        { "sidecar --sidecar-for a --health-addr 127.0.0.1:0 --app-probes [", "--app-probes is invalid" },
        { """sidecar --sidecar-for a --health-addr 127.0.0.1:0 --app-probes {"p":{"exec":{}}}""", "probe \"p\": expected exactly one of" },
        { """sidecar --sidecar-for a --health-addr 127.0.0.1:0 --app-probes {"p":{"grpc":{"port":"web"}}}""", "port must be a number" },
        { "sidecar --servic web", "unknown option --servic" },
    };

    [Theory]
    [MemberData(nameof(Wrong))]
    public async Task Run_WrongUsage_ExitsWith64AndOneLineThatNamesIt(string arguments, string part)
    {
        var (exit, error) = await RunningProxy.RunAsync(arguments.Split(' ', StringSplitOptions.RemoveEmptyEntries));

        Assert.Equal(64, exit);
        Assert.Contains(part, error, StringComparison.Ordinal);
        Assert.Equal(1, error.Count(c => c == '\n') - error.Split('\n').Count(l => l.Contains(" INFO ", StringComparison.OrdinalIgnoreCase)));
    }

    [Fact]
    public async Task Run_InvalidCaCert_ExitsWith65()
    {
        var file = Path.GetTempFileName();

        var (exit, error) = await RunningProxy.RunAsync("sidecar", "--service", "web", "--service-port", "1", "--ca-cert", file);

        File.Delete(file);
        Assert.Equal(65, exit);
        Assert.Contains(file, error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--admin-addr")]
    [InlineData("--agent-addr")]
    [InlineData("--inbound-addr")]
    [InlineData("--outbound-addr")]
    public async Task Run_PortTaken_ExitsWith69AndNamesTheOption(string option)
    {
        using var taken = new System.Net.Sockets.TcpListener(System.Net.IPAddress.Loopback, 0);
        taken.Start();
        string[] all = ["--admin-addr", "--agent-addr", "--outbound-addr", "--inbound-addr"];
        var free = all.Where(o => o != option).SelectMany(o => new[] { o, "127.0.0.1:0" });

        var (exit, error) = await RunningProxy.RunAsync(
            ["sidecar", "--service", "web", "--service-port", "1", .. free, option, taken.LocalEndpoint.ToString()!]);

        Assert.Equal(69, exit);
        Assert.Contains(option, error, StringComparison.Ordinal);
    }
}
