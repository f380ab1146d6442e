using System.Net;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.Proxy.Core.Tests.Resilience;

/// <summary>The retry budget lets calls leave one failed instance, and holds back the retries against a service that fails.</summary>
public sealed class RetryBudgetTests : IAsyncDisposable
{
    private const string Api = "api.default.dc1";
    private readonly CertFactory _certs = new();
    private readonly ManualTimeProvider _time = new(TimeProvider.System.GetUtcNow());
    private readonly List<IAsyncDisposable> _running = [];
    private readonly TaskCompletionSource _failure = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Sidecar _web = null!;
    private int _arrived;

    public enum Caller
    {
        Http1,
        Http2,
        Grpc,
        Ingress,
    }

    public enum Fault
    {
        AppCrashes,
        SidecarCrashes,
        AppAnswers503,
    }

    [Theory]
    [InlineData(Caller.Http1, Lane.Fast, Fault.AppCrashes, 30)]
    [InlineData(Caller.Http1, Lane.Fast, Fault.AppCrashes, 200)]
    [InlineData(Caller.Http1, Lane.Fast, Fault.SidecarCrashes, 30)]
    [InlineData(Caller.Http1, Lane.Fast, Fault.AppAnswers503, 30)]
    [InlineData(Caller.Http1, Lane.Pipeline, Fault.AppCrashes, 30)]
    [InlineData(Caller.Http1, Lane.Pipeline, Fault.SidecarCrashes, 30)]
    [InlineData(Caller.Http2, Lane.Fast, Fault.AppCrashes, 30)]
    [InlineData(Caller.Http2, Lane.Pipeline, Fault.SidecarCrashes, 30)]
    [InlineData(Caller.Grpc, Lane.Fast, Fault.AppCrashes, 30)]
    [InlineData(Caller.Grpc, Lane.Fast, Fault.SidecarCrashes, 30)]
    [InlineData(Caller.Grpc, Lane.Pipeline, Fault.AppCrashes, 30)]
    [InlineData(Caller.Ingress, Lane.Fast, Fault.AppCrashes, 30)]
    public async Task Calls_InFlightAtAnInstanceThatFails_AreAllAnsweredByTheOther(Caller caller, Lane lane, Fault fault, int calls)
    {
        var failing = await InstanceAsync(caller, context => FailAsync(context, fault));
        var idle = await InstanceAsync(caller, context => context.Response.WriteAsync("ok"));
        using var client = await ClientAsync(caller, lane, fault, ("a", failing.InboundPort));
        var answers = Task.WhenAll(Enumerable.Range(0, calls).Select(_ => CallAsync(client, caller)));
        await Eventually.TrueAsync(() => Volatile.Read(ref _arrived) == calls, () => _arrived);
        await _web.SetEndpointsAsync("api", ("a", failing.InboundPort), ("b", idle.InboundPort));

        if (fault == Fault.SidecarCrashes)
        {
            _running.Remove(failing);
            await failing.DisposeAsync();
        }

        _failure.SetResult();
        await EndBackoffsAsync(answers);

        Assert.Equal(calls, (await answers).Count(answer => answer == "ok"));
        Assert.Equal(0, _web.Metrics.Retries.Refused(Api).Value);
    }

    [Theory]
    [InlineData(Fault.AppCrashes, 1)]
    [InlineData(Fault.AppCrashes, 3)]
    [InlineData(Fault.AppAnswers503, 3)]
    public async Task Calls_ToAServiceThatFailsAsAWhole_AreRetriedWithinTheBudget(Fault fault, int instances)
    {
        const int Calls = 100;
        List<(string, int)> endpoints = [];
        for (var i = 0; i < instances; i++)
        {
            var instance = await InstanceAsync(Caller.Http1, context => FailAsync(context, fault));
            endpoints.Add(($"i{i}", instance.InboundPort));
        }

        using var client = await ClientAsync(Caller.Http1, Lane.Fast, fault, [.. endpoints]);
        var answers = Task.WhenAll(Enumerable.Range(0, Calls).Select(_ => CallAsync(client, Caller.Http1)));
        await Eventually.TrueAsync(() => Volatile.Read(ref _arrived) == Calls, () => _arrived);

        _failure.SetResult();
        var retries = _web.Metrics.Retries;
        await Eventually.TrueAsync(() => retries.Made(Api).Value + retries.Refused(Api).Value >= Calls, () => "not all are decided");
        await EndBackoffsAsync(answers);

        // Without a budget there are 200 retries. The calls of the instance that fails first may leave before the others have failed.
        Assert.InRange(retries.Made(Api).Value, 3, instances == 1 ? 40 : 120);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var running in Enumerable.Reverse(_running))
        {
            await running.DisposeAsync();
        }

        _certs.Dispose();
    }

    private static async Task<string> CallAsync(HttpClient client, Caller caller)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, "/s/m");
        if (caller is Caller.Http2 or Caller.Grpc)
        {
            request.Version = HttpVersion.Version20;
            request.VersionPolicy = HttpVersionPolicy.RequestVersionExact;
        }

        if (caller == Caller.Grpc)
        {
            request.Method = HttpMethod.Post;
            request.Content = new ByteArrayContent([0, 0, 0, 0, 0]);
            request.Content.Headers.ContentType = new("application/grpc");
        }

        using var response = await client.SendAsync(request);
        return await response.Content.ReadAsStringAsync();
    }

    private Task EndBackoffsAsync(Task answers) =>
        _time.AdvanceUntilAsync("all calls end", TimeSpan.FromMilliseconds(25), () => answers.IsCompleted);

    private async Task FailAsync(HttpContext context, Fault fault)
    {
        Interlocked.Increment(ref _arrived);
        await _failure.Task;
        if (fault == Fault.AppAnswers503)
        {
            context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        }
        else
        {
            context.Abort();
        }
    }

    private static ServiceProtocol ProtocolOf(Caller caller) => caller switch
    {
        Caller.Grpc => ServiceProtocol.Grpc,
        Caller.Http2 => ServiceProtocol.Http2,
        _ => ServiceProtocol.Http,
    };

    private async Task<Sidecar> InstanceAsync(Caller caller, RequestDelegate serve)
    {
        var protocol = ProtocolOf(caller);
        var app = await FakeApp.StartAsync(serve, protocol == ServiceProtocol.Http ? HttpProtocols.Http1 : HttpProtocols.Http2);
        var sidecar = await Sidecar.ForAppAsync(_certs, "api", app.Port, protocol);
        _running.AddRange([app, sidecar]);
        return sidecar;
    }

    private async Task<HttpClient> ClientAsync(Caller caller, Lane lane, Fault fault, params (string Id, int Port)[] endpoints)
    {
        var options = Sidecar.LongTimeouts with { FastestLane = lane };
        if (caller == Caller.Grpc || fault == Fault.AppAnswers503)
        {
            options = options with { Retry = new RetryPolicy { On = ["unavailable", "gateway-error"] } };
        }

        _web = await Sidecar.StartAsync(_certs, "web", options, time: _time);
        _running.Add(_web);
        var port = await _web.AddUpstreamAsync("api", ProtocolOf(caller), endpoints);
        return Sidecar.Client(caller == Caller.Ingress ? await _web.AddIngressAsync(usesTls: false) : port);
    }
}
