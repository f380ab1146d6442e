using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.Proxy.Tests.Health;

public sealed class HealthEndpointTests
{
    [Fact]
    public async Task HealthAddress_ServesProbesAsTheKubeletRunsThemAndNothingElse()
    {
        using var certificates = new CertFactory();
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseKestrelHttpsConfiguration().ConfigureKestrel(kestrel =>
        {
            kestrel.Listen(IPAddress.Loopback, 0);
            kestrel.Listen(IPAddress.Loopback, 0, listen => listen.Protocols = HttpProtocols.Http2);
            kestrel.Listen(IPAddress.Loopback, 0, listen => listen.UseHttps(certificates.Leaf(certificates.Id("web"))));
        });
        await using var app = builder.Build();
        app.Run(RespondAsync);
        await app.StartAsync();
        var ports = app.Urls.Select(url => new Uri(url).Port).ToList();
        var (http, grpc, https, closed) = (ports[0], ports[1], ports[2], FreePorts.Next());
        const string Headers = """[{"name":"Host","value":"shop"},{"name":"X-Key","value":"k"}]""";
        (string Kind, string Handler, string Expected)[] cases =
        [
            ("httpGet", $$"""{"port":{{http}},"path":"headers?a=%2F","httpHeaders":{{Headers}}}""", "200 ok"),
            ("httpGet", $$"""{"port":{{https}},"scheme":"HTTPS"}""", "200 ok"),
            ("httpGet", $$"""{"port":{{http}},"path":"/redirect?to=/headers"}""", "503 HTTP status 500"),
            ("httpGet", $$"""{"port":{{http}},"path":"/redirect?to=http://localhost:{{closed}}/"}""", "200 ok"),
            ("httpGet", $$"""{"port":{{http}},"path":"/redirect"}""", "503 stopped after 10 redirects"),
            ("httpGet", $$"""{"port":{{http}},"path":"/hang"}""", "503 timed out after 1 s"),
            ("tcpSocket", $$"""{"port":{{http}}}""", "200 ok"),
            ("tcpSocket", $$"""{"port":{{closed}}}""", "503 Connection refused"),
            ("grpc", $$"""{"port":{{grpc}}}""", "200 ok"),
            ("grpc", $$"""{"port":{{grpc}},"service":"down"}""", "503 the gRPC service is not SERVING"),
        ];
        var probes = new JsonObject(cases.Select((c, i) => KeyValuePair.Create($"app.{i}", (JsonNode?)new JsonObject
        {
            [c.Kind] = JsonNode.Parse(c.Handler),
            ["timeoutSeconds"] = c.Handler.Contains("hang", StringComparison.Ordinal) ? null : 100,
        })));
        await using var proxy = await RunningProxy.StartAsync(
            "--server", $"127.0.0.1:{closed}", "--sidecar-for", "web", "--health-addr", "127.0.0.1:0",
            "--app-probes", probes.ToJsonString());
        using var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{proxy.Port("health")}") };
        client.DefaultRequestHeaders.Add("User-Agent", "kube-probe/1.34");

        async Task<string> GetAsync(string path)
        {
            using var response = await client.GetAsync(path);
            return $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync()}".Trim();
        }

        Assert.Equal(cases.Select(c => c.Expected), await Task.WhenAll(cases.Select((_, i) => GetAsync($"/app-health/app.{i}"))));
        Assert.StartsWith("503 not ready", await GetAsync("/ready"), StringComparison.Ordinal);
        Assert.Equal("200 alive", await GetAsync("/healthz"));
        Assert.Equal("200 alive", await GetAsync("/health"));
        Assert.Contains("konsul_", await GetAsync("/metrics"), StringComparison.Ordinal);
        Assert.Equal("404 not found", await GetAsync("/config_dump"));
        Assert.Equal("404 not found", await GetAsync("/app-health/other"));
        Assert.Equal(HttpStatusCode.MethodNotAllowed, (await client.PostAsync("/drain", null)).StatusCode);
        var (exit, error) = await RunningProxy.RunAsync("wait", "--health-addr", client.BaseAddress.Authority, "--timeout", "50ms");
        Assert.Equal(69, exit);
        Assert.Contains("timed out waiting for the proxy", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task HealthAddress_OfAGatewayBehindTheProxyProtocol_TakesChecksWithAndWithoutAHeader()
    {
        await using var proxy = await RunningProxy.StartVerbAsync(
            "gateway", "--server", $"127.0.0.1:{FreePorts.Next()}", "--kind", "ingress", "--service", "edge", "--listen", "127.0.0.1",
            "--health-addr", "127.0.0.1:0", "--proxy-protocol-from", "127.0.0.0/8");
        byte[][] headers =
        [
            [],
            "PROXY TCP4 192.0.2.7 10.0.0.1 40000 443\r\n"u8.ToArray(),
            Convert.FromHexString("0D0A0D0A000D0A515549540A" + "2000" + "0000"),
            Convert.FromHexString("0D0A0D0A000D0A515549540A" + "2111" + "000C" + "C00002070A0000019C4001BB"),
        ];

        foreach (var (header, pieceLength) in headers.SelectMany(header => new[] { (header, 1), (header, 1000) }))
        {
            using var client = new TcpClient { NoDelay = true };
            await client.ConnectAsync(IPAddress.Loopback, proxy.Port("health")!.Value);
            foreach (var piece in header.Concat("GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n"u8.ToArray()).Chunk(pieceLength))
            {
                await client.GetStream().WriteAsync(piece);
            }

            using var response = new StreamReader(client.GetStream());
            Assert.Equal("HTTP/1.1 200 OK", await response.ReadLineAsync().WaitAsync(Eventually.DefaultTimeout));
        }
    }

    private static async Task RespondAsync(HttpContext http)
    {
        var (request, response) = (http.Request, http.Response);
        switch (request.Path.Value)
        {
            case "/headers":
                var seen = $"{request.QueryString} {request.Host} {request.Headers["X-Key"]} {request.Headers.UserAgent}";
                response.StatusCode = seen == "?a=%2F shop k kube-probe/1.34" ? 204 : 500;
                break;
            case "/redirect":
                response.Redirect(request.Query["to"].FirstOrDefault() ?? "/redirect");
                break;
            case "/hang":
                await Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, http.RequestAborted);
                break;
            case "/grpc.health.v1.Health/Check":
                using (var reader = new StreamReader(request.Body))
                {
                    var isDown = (await reader.ReadToEndAsync()).EndsWith("\n\u0004down", StringComparison.Ordinal);
                    response.ContentType = "application/grpc";
                    await response.Body.WriteAsync(new byte[] { 0, 0, 0, 0, 2, 8, (byte)(isDown ? 2 : 1) });
                    response.AppendTrailer("grpc-status", "0");
                }

                break;
        }
    }
}
