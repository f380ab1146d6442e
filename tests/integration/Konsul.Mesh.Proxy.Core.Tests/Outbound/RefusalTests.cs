using System.Net;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Management;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.Proxy.Core.Tests.Outbound;

/// <summary>One of three instances refuses calls at once, while an answer takes 300 ms on the caller's manual clock.</summary>
public sealed class RefusalTests : IAsyncDisposable
{
    private const int ResourceExhausted = 8;
    private const int Calls = 90;
    private readonly CertFactory _certs = new();
    private readonly ManualTimeProvider _time = new(TimeProvider.System.GetUtcNow());
    private readonly List<IAsyncDisposable> _running = [];
    private Sidecar _web = null!;
    private volatile bool _isRefusing;
    private int _refused;

    private EndpointDescription Refusing => _web.Engine.Describe().Clusters.Single().Endpoints.Single(e => e.Id == "i0");

    [Theory]
    [InlineData(401)]
    [InlineData(403)]
    [InlineData(404)]
    [InlineData(429)]
    [InlineData(503)]
    [InlineData(ResourceExhausted)]
    public async Task Instance_ThatRefusesFromTheStart_GetsAtMostItsShare(int status)
    {
        using var client = await StartAsync(status);
        _isRefusing = true;

        for (var i = 0; i < Calls; i++)
        {
            await CallAsync(client, status);
        }

        Assert.InRange(_refused, 1, (Calls / 3) + 1);

        // Unlike the others, 503 says that the instance has failed, which is a matter for outlier detection.
        Assert.True(status == 503 || Refusing.Health == "ok", Refusing.Health);
    }

    [Theory]
    [InlineData(404)]
    [InlineData(429)]
    [InlineData(503)]
    [InlineData(ResourceExhausted)]
    public async Task Refusal_AtOnce_DoesNotLowerTheLatencyEstimate(int status)
    {
        using var client = await StartAsync(status);
        for (var i = 0; i < 9; i++)
        {
            await CallAsync(client, status);
        }

        _isRefusing = true;
        var before = Refusing;
        while (_refused == 0)
        {
            before = Refusing;
            await CallAsync(client, status);
        }

        Assert.Equal(before.EwmaMs, Refusing.EwmaMs);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var running in Enumerable.Reverse(_running))
        {
            await running.DisposeAsync();
        }

        _certs.Dispose();
    }

    private async Task CallAsync(HttpClient client, int status)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, "/s/m") { Content = new ByteArrayContent([0, 0, 0, 0, 0]) };
        if (status == ResourceExhausted)
        {
            request.Version = HttpVersion.Version20;
            request.VersionPolicy = HttpVersionPolicy.RequestVersionExact;
            request.Content.Headers.ContentType = new("application/grpc");
        }

        using var response = await client.SendAsync(request);
        await Eventually.TrueAsync(() => _web.Engine.Describe().Clusters.Single().Requests == 0, () => "the call has not ended");
    }

    private Task ServeAsync(HttpContext context, int instance, int status)
    {
        var refuses = instance == 0 && _isRefusing;
        if (refuses)
        {
            Interlocked.Increment(ref _refused);
        }
        else
        {
            _time.Advance(TimeSpan.FromMilliseconds(300));
        }

        if (status == ResourceExhausted)
        {
            context.Response.ContentType = "application/grpc";
            context.Response.Headers["grpc-status"] = refuses ? "8" : "0";
        }
        else if (refuses)
        {
            context.Response.StatusCode = status;
        }

        return Task.CompletedTask;
    }

    private async Task<HttpClient> StartAsync(int status)
    {
        var isGrpc = status == ResourceExhausted;
        var protocol = isGrpc ? ServiceProtocol.Grpc : ServiceProtocol.Http;
        List<(string, int)> endpoints = [];
        foreach (var instance in Enumerable.Range(0, 3))
        {
            var app = await FakeApp.StartAsync(c => ServeAsync(c, instance, status), isGrpc ? HttpProtocols.Http2 : HttpProtocols.Http1);
            var sidecar = await Sidecar.ForAppAsync(_certs, "api", app.Port, protocol);
            _running.AddRange([app, sidecar]);
            endpoints.Add(($"i{instance}", sidecar.InboundPort));
        }

        _web = await Sidecar.StartAsync(_certs, "web", time: _time);
        _running.Add(_web);
        return Sidecar.Client(await _web.AddUpstreamAsync("api", protocol, [.. endpoints]));
    }
}
