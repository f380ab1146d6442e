using System.Net;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Tests.Http.Http2;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.Proxy.Core.Tests.Resilience;

/// <summary>Failed requests are retried only where that is safe.</summary>
public sealed class RetryTests
{
    private static readonly TimeSpan Limit = Eventually.DefaultTimeout;
    private readonly CertFactory _certs = new();

    [Fact]
    public async Task Get_WhoseInstanceIsKilledWhileItWorks_IsAnsweredByAnother()
    {
        await using var mesh = await TwoInstances.StartAsync(_certs, Sidecar.LongTimeouts);

        var answer = mesh.Client.GetStringAsync("/");
        await mesh.KillWhoeverWorksAsync();

        Assert.Equal("ok", await answer.WaitAsync(Limit));
        Assert.Equal(2, mesh.Requests);
    }

    [Theory]
    [InlineData("POST")]
    [InlineData("PATCH")]
    [InlineData("PUT")]
    public async Task Request_ThatMayHaveBeenActedOn_IsNeverSentTwice(string method)
    {
        await using var mesh = await TwoInstances.StartAsync(_certs, Sidecar.LongTimeouts);
        using var request = new HttpRequestMessage(new HttpMethod(method), "/") { Content = new StringContent("pay 100") };

        var answering = mesh.Client.SendAsync(request);
        await mesh.KillWhoeverWorksAsync();
        using var answer = await answering.WaitAsync(Limit);

        Assert.Equal(HttpStatusCode.BadGateway, answer.StatusCode);
        Assert.Equal("UC", answer.Headers.GetValues("x-konsul-response-flags").Single());
        Assert.Equal(1, mesh.Requests);
    }

    [Theory]
    [InlineData("PUT", false)]
    [InlineData("DELETE", false)]
    [InlineData("POST", true)]
    public async Task IdempotentRequest_WithARuleForBrokenConnections_IsSentAgainWithItsBody(string method, bool withKey)
    {
        var options = Sidecar.LongTimeouts with { Retry = new RetryPolicy { NumRetries = 2, On = ["reset"] } };
        await using var mesh = await TwoInstances.StartAsync(_certs, options);
        using var request = new HttpRequestMessage(new HttpMethod(method), "/") { Content = new StringContent("body") };
        if (withKey)
        {
            request.Headers.Add("Idempotency-Key", "7");
        }

        var answering = mesh.Client.SendAsync(request);
        await mesh.KillWhoeverWorksAsync();
        using var answer = await answering.WaitAsync(Limit);

        Assert.Equal("ok body", await answer.Content.ReadAsStringAsync());
    }

    [Fact]
    public async Task Posts_WhileTheAppOfOneOfTwoInstancesIsDown_AllReachTheOther()
    {
        await using var app = await FakeApp.StartAsync(c => c.Request.Body.CopyToAsync(c.Response.Body));
        await using var up = await Sidecar.ForAppAsync(_certs, "api", app.Port);
        await using var down = await Sidecar.ForAppAsync(_certs, "api", FreePorts.Closed);
        await using var web = await Sidecar.StartAsync(_certs, "web");
        using var client = Sidecar.Client(await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("up", up.InboundPort), ("down", down.InboundPort)));

        for (var i = 0; i < 20; i++)
        {
            using var answer = await client.PostAsync("/", new StringContent($"body {i}")).WaitAsync(Limit);
            Assert.Equal($"body {i}", await answer.Content.ReadAsStringAsync());
        }
    }

    /// <summary>Like a sidecar that is killed, or replaced by an older version, while others connect to it.</summary>
    [Fact]
    public async Task Get_PeerEndsBeforeItsFirstFrame_IsAnsweredByAnother()
    {
        using var ending = new RefusingPeer(_certs, refusal: null);
        await using var app = await FakeApp.SayingAsync("ok");
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port, ServiceProtocol.Http);
        await using var web = await Sidecar.StartAsync(_certs, "web");
        using var client = Sidecar.Client(await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", ending.Port), ("b", api.InboundPort)));

        for (var i = 0; i < 10; i++)
        {
            Assert.Equal("ok", await client.GetStringAsync("/").WaitAsync(Limit));
        }

        Assert.NotEqual(0, ending.Refused);
    }

    /// <summary>RFC 9113 sections 6.8 and 8.7: refused streams, and those beyond a GOAWAY, were not processed.</summary>
    [Theory]
    [InlineData("text/plain", false)]
    [InlineData("text/plain", true)]
    [InlineData("application/grpc", false)]
    [InlineData("application/grpc", true)]
    public async Task Posts_ThatAPeerRefuses_AreRetriedOnAnotherWithTheirBody(string type, bool goAway)
    {
        RefusingPeer refusing = null!;
        using var owned = refusing = new RefusingPeer(_certs, stream =>
        {
            if (!goAway)
            {
                return Http2Wire.Frame(Http2Wire.Reset, 0, stream, 0, 0, 0, 7);
            }

            // A peer that sends GOAWAY also stops accepting connections.
            refusing.Dispose();
            return Http2Wire.Frame(Http2Wire.GoAway, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0);
        });
        await using var app = await FakeApp.StartAsync(
            c => c.Request.Body.CopyToAsync(c.Response.Body),
            type == "application/grpc" ? HttpProtocols.Http2 : HttpProtocols.Http1);
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port, ServiceProtocol.Http);
        await using var web = await Sidecar.StartAsync(_certs, "web");
        using var client = Sidecar.Client(await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", refusing.Port), ("b", api.InboundPort)));

        for (var i = 0; i < 20; i++)
        {
            using var content = new StringContent($"body {i}");
            content.Headers.ContentType = new(type);
            using var answer = await client.PostAsync("/", content).WaitAsync(Limit);
            Assert.Equal($"body {i}", await answer.Content.ReadAsStringAsync());
        }

        Assert.True(refusing.Refused > 0);
    }

    [Fact]
    public async Task App_ClaimsUnprocessed_IsNotTrusted()
    {
        var requests = 0;
        await using var app = await FakeApp.StartAsync(c =>
        {
            Interlocked.Increment(ref requests);
            c.Response.StatusCode = 503;
            c.Response.Headers["x-konsul-response-flags"] = "UF";
            return Task.CompletedTask;
        });
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port);
        await using var web = await Sidecar.StartAsync(_certs, "web");
        using var client = Sidecar.Client(await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort)));

        using var answer = await client.PostAsync("/", new StringContent("pay 100")).WaitAsync(Limit);

        Assert.Equal(HttpStatusCode.ServiceUnavailable, answer.StatusCode);
        Assert.False(answer.Headers.Contains("x-konsul-response-flags"));
        Assert.Equal(1, requests);
    }

    [Theory]
    [InlineData("GET", 3)]
    [InlineData("POST", 1)]
    public async Task Response_WithARetriableStatus_IsRetriedIfSafe(string method, int expected)
    {
        var requests = 0;
        await using var app = await FakeApp.StartAsync(c =>
        {
            c.Response.StatusCode = Interlocked.Increment(ref requests) < 3 ? 503 : 200;
            return c.Response.WriteAsync($"answer {requests}");
        });
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port);
        await using var web = await Sidecar.StartAsync(
            _certs, "web", Sidecar.LongTimeouts with { Retry = new RetryPolicy { NumRetries = 3, OnStatusCodes = [503] } });
        using var client = Sidecar.Client(await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort)));
        using var request = new HttpRequestMessage(new HttpMethod(method), "/");

        using var answer = await client.SendAsync(request).WaitAsync(Limit);

        Assert.Equal($"answer {expected}", await answer.Content.ReadAsStringAsync());
        Assert.Equal(expected, requests);
    }

    [Fact]
    public async Task GrpcCall_ThatTheServerCallsUnavailable_IsTriedAgainByTheRule()
    {
        var requests = 0;
        await using var app = await FakeApp.StartAsync(
            c =>
            {
                c.Response.ContentType = "application/grpc";
                c.Response.Headers["grpc-status"] = Interlocked.Increment(ref requests) < 3 ? "14" : "0";
                return Task.CompletedTask;
            },
            HttpProtocols.Http2);
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port, ServiceProtocol.Grpc);
        await using var web = await Sidecar.StartAsync(
            _certs, "web", Sidecar.LongTimeouts with { Retry = new RetryPolicy { NumRetries = 3, On = ["unavailable"] } });
        using var client = Sidecar.Client(await web.AddUpstreamAsync("api", ServiceProtocol.Grpc, ("a", api.InboundPort)));
        using var request = new HttpRequestMessage(HttpMethod.Post, "/s/m")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new ByteArrayContent([0, 0, 0, 0, 0]),
        };
        request.Content.Headers.ContentType = new("application/grpc");

        using var answer = await client.SendAsync(request).WaitAsync(Limit);

        Assert.Equal("0", answer.Headers.GetValues("grpc-status").Single());
        Assert.Equal(3, requests);
    }

    [Fact]
    public async Task Get_PerTryTimeout_IsRetriedOnAnotherInstance()
    {
        var limit = TimeSpan.FromMinutes(1);
        var time = new ManualTimeProvider(TimeProvider.System.GetUtcNow());
        await using var mesh = await TwoInstances.StartAsync(
            _certs, Sidecar.LongTimeouts with { Retry = new RetryPolicy { NumRetries = 1, PerTryTimeout = limit } }, time);

        var answer = mesh.Client.GetStringAsync("/");
        await mesh.WaitForBusyInstanceAsync();
        await time.FireAsync(limit);
        await time.AdvanceUntilAsync("the pause before the other attempt is over", TimeSpan.FromMilliseconds(5), () => answer.IsCompleted);

        Assert.Equal("ok", await answer);
        Assert.Equal(2, mesh.Requests);
    }

    [Theory]
    [InlineData("text/plain", HttpStatusCode.GatewayTimeout, null)]
    [InlineData("application/grpc", HttpStatusCode.OK, "4")]
    public async Task Request_TimesOut_GetsItsProtocolsError(string type, HttpStatusCode status, string? grpcStatus)
    {
        await using var app = await FakeApp.StartAsync(
            c => Task.Delay(Timeout.Infinite, c.RequestAborted), type == "application/grpc" ? HttpProtocols.Http2 : HttpProtocols.Http1);
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port, ServiceProtocol.Http);
        await using var web =
            await Sidecar.StartAsync(_certs, "web", Sidecar.LongTimeouts with { RequestTimeout = TimeSpan.FromMilliseconds(300) });
        using var client = Sidecar.Client(await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort)));
        using var content = new ByteArrayContent([1]);
        content.Headers.ContentType = new(type);

        using var answer = await client.PostAsync("/", content).WaitAsync(Limit);

        Assert.Equal(status, answer.StatusCode);
        Assert.Equal("UT", answer.Headers.GetValues("x-konsul-response-flags").Single());
        Assert.Equal(grpcStatus, answer.Headers.TryGetValues("grpc-status", out var values) ? values.Single() : null);
    }

    /// <summary>Two instances; the one that gets the first request keeps it until it is killed, the other answers.</summary>
    private sealed class TwoInstances : IAsyncDisposable
    {
        private readonly TaskCompletionSource<int> _working = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly List<FakeApp> _apps = [];
        private readonly List<Sidecar> _sidecars = [];
        private int _requests;

        public HttpClient Client { get; private set; } = null!;

        public int Requests => Volatile.Read(ref _requests);

        public static async Task<TwoInstances> StartAsync(CertFactory certs, ProxyEngineOptions options, TimeProvider? time = null)
        {
            var mesh = new TwoInstances();
            for (var i = 0; i < 2; i++)
            {
                var number = i;
                mesh._apps.Add(await FakeApp.StartAsync(c => mesh.ServeAsync(c, number)));
                mesh._sidecars.Add(await Sidecar.ForAppAsync(certs, "api", mesh._apps[i].Port));
            }

            var web = await Sidecar.StartAsync(certs, "web", options, time: time);
            mesh.Client = Sidecar.Client(await web.AddUpstreamAsync(
                "api", ServiceProtocol.Http, ("a", mesh._sidecars[0].InboundPort), ("b", mesh._sidecars[1].InboundPort)));
            mesh._sidecars.Add(web);
            return mesh;
        }

        /// <returns>Its number.</returns>
        public Task<int> WaitForBusyInstanceAsync() => _working.Task.WaitAsync(Limit);

        public async Task KillWhoeverWorksAsync() => await _sidecars[await WaitForBusyInstanceAsync()].DisposeAsync();

        public async ValueTask DisposeAsync()
        {
            Client.Dispose();
            foreach (var sidecar in _sidecars)
            {
                await sidecar.DisposeAsync();
            }

            foreach (var app in _apps)
            {
                await app.DisposeAsync();
            }
        }

        private async Task ServeAsync(HttpContext context, int number)
        {
            using var reader = new StreamReader(context.Request.Body);
            var body = await reader.ReadToEndAsync(context.RequestAborted);
            if (Interlocked.Increment(ref _requests) == 1)
            {
                _working.SetResult(number);
                await Task.Delay(Timeout.Infinite, context.RequestAborted);
            }

            await context.Response.WriteAsync($"ok {body}".Trim());
        }
    }
}
