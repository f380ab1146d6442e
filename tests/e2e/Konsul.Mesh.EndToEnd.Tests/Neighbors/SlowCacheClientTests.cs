using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.EndToEnd.Tests.Neighbors;

/// <summary>
/// The first client of a cacheable file reads none of it. The next one gets a hit, whereas a request that had waited in vain for the first
/// would go to the app.
/// </summary>
public sealed class SlowCacheClientTests
{
    private static readonly byte[] File = new byte[3_500_000];

    [Fact]
    public async Task Ingress_WhenTheFirstClientStallsOrLeaves_ServesTheNextFromItsCache()
    {
        await using var mesh = await MeshHarness.StartAsync();
        var port = await StartGatewayAsync(mesh);
        using var bystander = CreateClient(port, HttpVersion.Version11);
        await Eventually.HoldsAsync("the cache is in use", async () => await StatusAsync(bystander, "/first") == "konsul; hit");

        foreach (var version in (Version[])[HttpVersion.Version11, HttpVersion.Version20])
        {
            foreach (var behavior in (string[])["stalls", "leaves"])
            {
                foreach (var framing in (string[])["length", "chunked"])
                {
                    var path = $"/{version}/{behavior}/{framing}";
                    using var neighbor = CreateClient(port, version);
                    using var unread = await neighbor.GetAsync(path, HttpCompletionOption.ResponseHeadersRead);
                    if (behavior == "leaves")
                    {
                        unread.Dispose();
                    }

                    Assert.Equal((path, "konsul; hit"), (path, await StatusAsync(bystander, path)));
                }
            }
        }
    }

    private static async Task<int> StartGatewayAsync(MeshHarness mesh)
    {
        var port = FreePorts.Next();
        await mesh.AddSidecarAsync("api", "api", mesh.Keep(await FakeApp.StartAsync(RespondAsync)).Port);
        await mesh.Server.PutAsync("/v1/config", new { Kind = "service-defaults", Name = "api", Protocol = "http" });
        var sources = new[] { new { Name = "way-in", Action = "allow" } };
        await mesh.Server.PutAsync("/v1/config", new { Kind = "service-intentions", Name = "api", Sources = sources });
        var services = new[] { new { Name = "api", Hosts = (string[])["app"] } };
        var listeners = new[] { new { Port = port, Protocol = "http", Services = services } };
        await mesh.Server.PutAsync("/v1/config", new { Kind = "ingress-gateway", Name = "way-in", Listeners = listeners });
        string[] role = ["--kind", "ingress", "--service", "way-in", "--listen", "127.0.0.1", "--response-cache-mib", "64"];
        await mesh.Keep(await SidecarProcess.StartGatewayAsync("way-in", mesh.Folder, mesh.Server.GrpcAddress, role)).WaitUntilReadyAsync();
        return port;
    }

    private static async Task RespondAsync(HttpContext http)
    {
        http.Response.Headers.CacheControl = "max-age=600";
        http.Response.ContentLength = http.Request.Path.Value!.EndsWith("chunked", StringComparison.Ordinal) ? null : File.Length;
        await http.Response.Body.WriteAsync(File);
    }

    private static HttpClient CreateClient(int port, Version version)
    {
        var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            MaxResponseDrainSize = 0,
            ConnectCallback = async (_, cancel) =>
            {
                var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 64 * 1024 };
                await socket.ConnectAsync(IPAddress.Loopback, port, cancel);
                return new NetworkStream(socket, ownsSocket: true);
            },
        };
        return new HttpClient(handler)
        {
            BaseAddress = new Uri("http://app"),
            DefaultRequestVersion = version,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
    }

    /// <returns>The Cache-Status of a whole download; null for another response.</returns>
    private static async Task<string?> StatusAsync(HttpClient client, string path)
    {
        using var response = await client.GetAsync(path);
        var isWhole = (await response.Content.ReadAsByteArrayAsync()).Length == File.Length;
        return isWhole ? response.Headers.GetValues("Cache-Status").Single() : null;
    }
}
