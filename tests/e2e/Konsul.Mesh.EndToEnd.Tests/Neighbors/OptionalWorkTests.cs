using System.IO.Compression;
using System.Net;
using System.Runtime.Versioning;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.EndToEnd.Tests.Neighbors;

/// <summary>Mirroring and compression at their largest neither end a gateway with 64 MiB nor fail its calls.</summary>
[SupportedOSPlatform("linux")]
public sealed class OptionalWorkTests() : LimitedProxyTestBase(ProxyLimits.SmallSidecarMebibytes)
{
    private const int Mebibyte = 1024 * 1024;

    [Theory]
    [InlineData(3 * Mebibyte, 8, 5)]
    [InlineData(16 * Mebibyte, 4, 2)]
    [InlineData(4000, 16, 400)]
    public async Task Mirror_ThatNeverReads_FailsNoCall(int bodyBytes, int clients, int callsEach)
    {
        var shadow = Mesh.Keep(await FakeApp.StartAsync(http => Task.Delay(Timeout.Infinite, http.RequestAborted)));
        var app = Mesh.Keep(await FakeApp.StartAsync(http => http.Request.Body.CopyToAsync(Stream.Null)));
        var mirror = new { Service = "shadow", MaxBodyBytes = 16 * Mebibyte, MaxRequests = 10_000, Timeout = "1h" };
        var rule = new { Splits = new[] { new { Service = "plain", Weight = 100 } }, Route = new { Mirror = mirror } };
        var client = await StartGatewayAsync(rule, app.Port, shadow.Port);
        var body = new byte[bodyBytes];

        await Task.WhenAll(Enumerable.Range(0, clients).Select(async _ =>
        {
            for (var i = 0; i < callsEach; i++)
            {
                using var response = await client.PostAsync("/", new ByteArrayContent(body));
                Assert.Equal(HttpStatusCode.OK, response.StatusCode);
            }
        }));

        await AssertCallsSucceedAsync(cancel => client.GetStringAsync("/", cancel));
    }

    [Fact]
    public async Task SlowCompressedResponses_AllArrive()
    {
        const int Calls = 200;
        var half = string.Join(' ', Enumerable.Range(0, 20_000));
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var app = Mesh.Keep(await FakeApp.StartAsync(async http =>
        {
            http.Response.ContentType = "text/html";
            await http.Response.WriteAsync(half);
            await (http.Request.Path == "/slow" ? release.Task.WaitAsync(http.RequestAborted) : Task.CompletedTask);
            await http.Response.WriteAsync(half);
        }));
        var rule = new { Splits = new[] { new { Service = "plain", Weight = 100 } }, Edge = new { Compress = true } };
        var client = await StartGatewayAsync(rule, app.Port, shadowPort: null);
        client.DefaultRequestHeaders.AcceptEncoding.Add(new("gzip"));

        List<Task<string>> bodies = [];
        var compressed = 0;
        for (var i = 0; i < Calls; i++)
        {
            var response = Keep(await client.GetAsync("/slow", HttpCompletionOption.ResponseHeadersRead));
            var stream = await response.Content.ReadAsStreamAsync();
            var isCompressed = response.Content.Headers.ContentEncoding.Contains("gzip");
            compressed += isCompressed ? 1 : 0;
            bodies.Add(Keep(new StreamReader(isCompressed ? new GZipStream(stream, CompressionMode.Decompress) : stream)).ReadToEndAsync());
        }

        await AssertCallsSucceedAsync(cancel => client.GetByteArrayAsync("/", cancel));
        release.SetResult();

        Assert.All(await Task.WhenAll(bodies), body => Assert.Equal(half + half, body));
        Assert.InRange(compressed, 1, Calls - 1);
    }

    private async Task<HttpClient> StartGatewayAsync(object rule, int appPort, int? shadowPort)
    {
        var port = FreePorts.Next();
        var parent = new { Service = "way-in", Datacenter = "dc1" };
        var listeners = new[] { new { Name = "http", Port = port } };
        List<object> backends = [new { Service = "plain", Addresses = (string[])[$"127.0.0.1:{appPort}"] }];
        if (shadowPort is not null)
        {
            backends.Add(new { Service = "shadow", Addresses = (string[])[$"127.0.0.1:{shadowPort}"] });
        }

        await Mesh.Server.PutAsync(
            "/v1/config", new { Kind = "attached-listeners", Name = "way-in", Parent = parent, Listeners = listeners });
        await Mesh.Server.PutAsync("/v1/config", new
        {
            Kind = "attached-route",
            Name = "plain",
            Parent = parent,
            Listeners = (string[])["http"],
            Rules = (object[])[rule],
            Backends = backends,
        });
        await StartLimitedGatewayAsync();
        var client = Keep(new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new($"http://127.0.0.1:{port}") });
        await ServedAsync(cancel => client.GetStringAsync("/", cancel));
        return client;
    }
}
