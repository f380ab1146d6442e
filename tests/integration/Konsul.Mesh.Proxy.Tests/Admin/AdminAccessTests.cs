using System.Net;
using System.Net.NetworkInformation;
using System.Net.Security;
using System.Net.Sockets;
using Konsul.Mesh.Net;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Tests.Admin;

/// <summary>What the admin and agent ports give to callers that are not on the proxy's machine.</summary>
public sealed class AdminAccessTests : IDisposable
{
    private static readonly string[] Probes = ["GET /metrics", "GET /healthz", "GET /health", "GET /ready"];
    private static readonly string[] Reads = ["GET /config_dump", "GET /certs", "GET /clusters", "GET /ratelimits", "GET /log-level"];
    private static readonly string[] Writes = ["POST /log-level?level=info", "POST /ratelimits/reset", "POST /drain?inboundonly"];

    private readonly CertFactory _certificates = new();

    public void Dispose() => _certificates.Dispose();

    [Theory]
    [InlineData(null, false, false)]
    [InlineData("--admin-allow-read-from", true, false)]
    [InlineData("--admin-allow-write-from", true, true)]
    public async Task Request_FromAnotherHost_GetsOnlyProbesUnlessItIsListed(string? option, bool mayRead, bool mayWrite)
    {
        var other = NetworkInterface.GetAllNetworkInterfaces().SelectMany(nic => nic.GetIPProperties().UnicastAddresses)
            .Select(unicast => unicast.Address)
            .FirstOrDefault(address => address.AddressFamily == AddressFamily.InterNetwork && !IPAddress.IsLoopback(address));
        Assert.SkipWhen(other is null || !OperatingSystem.IsLinux(), "Needs a source address that is not on loopback.");
        await using var server = await FakeServer.StartAsync(_certificates);
        server.Resources = server.WebResources(FreePorts.Next(), 1, FreePorts.Next());
        await using var proxy = await StartAsync(server, option is null ? [] : [option, $"127.0.0.1/32,{other}/32"]);
        var admin = proxy.Port("admin")!.Value;

        var allowed = await FindAllowedAsync(() => ConnectAsync(other!, admin), [.. Probes, .. Reads, .. Writes]);

        Assert.Equal([.. Probes, .. mayRead ? Reads : [], .. mayWrite ? Writes : []], allowed);
    }

    [Theory]
    [InlineData("admin")]
    [InlineData("agent")]
    public async Task Request_ThatTheSidecarForwardsToItsOwnPort_DoesNotCountAsLocal(string target)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Needs a second loopback address.");
        var (inbound, own) = (FreePorts.Next(), FreePorts.Next());
        await using var server = await FakeServer.StartAsync(_certificates);
        server.Resources = server.WebResources(inbound, own, FreePorts.Next());
        await using var proxy = await StartAsync(server, $"--{target}-addr", $"127.0.0.1:{own}", "--admin-allow-write-from", "127.0.0.0/8");
        using var caller = _certificates.Leaf(_certificates.Id("api"));
        var tls = new SslClientAuthenticationOptions { ClientCertificateContext = TlsCertificate.CreateContext(caller) };

        var allowed = await FindAllowedAsync(
            ConnectThroughMeshAsync, target == "admin" ? [.. Probes, .. Reads, .. Writes] : ["GET /health", "GET /v1/kv/color"]);

        Assert.Equal(target == "admin" ? Probes : ["GET /health"], allowed);

        async Task<Stream> ConnectThroughMeshAsync()
        {
            var stream = new SslStream(await ConnectAsync(IPAddress.Loopback, inbound));
            await stream.AuthenticateAsClientAsync(tls.SkippingVerification());
            return stream;
        }
    }

    private static async Task<List<string>> FindAllowedAsync(Func<Task<Stream>> connect, string[] lines)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false, ConnectCallback = async (_, _) => await connect() });
        List<string> allowed = [];
        foreach (var line in lines)
        {
            var words = line.Split(' ');
            using var request = new HttpRequestMessage(new HttpMethod(words[0]), $"http://127.0.0.1{words[1]}");
            using var response = await http.SendAsync(request);
            if (response.StatusCode != HttpStatusCode.Forbidden)
            {
                Assert.True((int)response.StatusCode < 500, $"{line}: {await response.Content.ReadAsStringAsync()}");
                allowed.Add(line);
            }
        }

        return allowed;
    }

    private static async Task<Stream> ConnectAsync(IPAddress source, int port)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(source, 0));
        await socket.ConnectAsync(IPAddress.Loopback, port);
        return new NetworkStream(socket, ownsSocket: true);
    }

    private static async Task<RunningProxy> StartAsync(FakeServer server, params string[] more)
    {
        var proxy = await RunningProxy.StartAsync(
            ["--service", "web", "--service-port", "1", "--server", server.Address, "--drain-timeout", "1s", .. more]);
        await proxy.ReadyAsync();
        return proxy;
    }
}
