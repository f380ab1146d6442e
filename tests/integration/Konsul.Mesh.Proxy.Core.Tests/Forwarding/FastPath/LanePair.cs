using System.Collections.Immutable;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness;
using Konsul.Mesh.Proxy.Core.Tests.Http.Http1;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;

/// <summary>Two sidecars with one link between them, and an app that sends scripted bytes.</summary>
internal sealed record LanePair(RawApp App, Sidecar Api, Sidecar Web, int Port) : IAsyncDisposable
{
    public const string Cluster = "api.default.dc1";
    public const string Get = "GET / HTTP/1.1\r\nHost: x\r\n\r\n";
    public const string Ok = "HTTP/1.1 200 OK\r\nDate: x\r\nContent-Length: 2\r\n\r\nok";

    public static TheoryData<Lane> Lanes => [Lane.Pipeline, Lane.Fast];

    public static RouteShare All { get; } = new(Cluster, RouteShare.Whole);

    /// <summary>The same with an edit that the fast path leaves to the general path, and that changes no usual request.</summary>
    public static RouteShare AllOnTheGeneralPath { get; } = All with { RequestHeaders = new() { Remove = ["date"] } };

    /// <summary>A fixed response that the fast path leaves to the general path, because its Content-Type is an edit.</summary>
    public static ServiceRouteResponse ResponseOnTheGeneralPath(int status, string body = "") => new()
    {
        StatusCode = status,
        Body = body,
        Headers = ImmutableSortedDictionary<string, string>.Empty.Add("Content-Type", "text/plain; charset=utf-8"),
    };

    public static ProxyEngineOptions Options(Lane lane) =>
        Sidecar.LongTimeouts with { FastestLane = lane, UseKmux = true, ConnectionsPerPeer = 1 };

    /// <summary>Starts a pair and sends one request to open its connections.</summary>
    /// <param name="answer">Handles all later requests.</param>
    /// <param name="time">The calling sidecar's clock.</param>
    /// <param name="destination">The called sidecar's fastest lane, if it differs.</param>
    /// <param name="isTerminating">Whether a terminating gateway takes that sidecar's place.</param>
    public static async Task<LanePair> StartAsync(
        CertFactory certs, ProxyEngineOptions options, Func<Message, MessageStream, Task> answer, TimeProvider? time = null,
        Lane? destination = null, bool isTerminating = false)
    {
        var app = RawApp.Start(async c =>
        {
            var sidecar = new MessageStream(c.Stream);
            while (await sidecar.ReadAsync() is { } request)
            {
                await (request["host"] == "first" || request["x-first"] is not null ? sidecar.WriteAsync(Ok) : answer(request, sidecar));
            }
        });
        var ofApi = options with { FastestLane = destination ?? options.FastestLane };
        var api = isTerminating
            ? await TerminatingGateway.StartAsync(certs, app.Port, ServiceProtocol.Http, ofApi)
            : await Sidecar.ForAppAsync(certs, "api", app.Port, ServiceProtocol.Http, ofApi);
        var web = await Sidecar.ForAppAsync(certs, "web", app.Port, ServiceProtocol.Http, options, time);
        var pair = new LanePair(app, api, web, await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort)));
        using var client = await pair.ConnectAsync();
        await client.RequestAsync("GET / HTTP/1.1\r\nHost: first\r\nX-First: 1\r\n\r\n");
        await pair.EndedAsync(1);
        return pair;
    }

    public Task<MessageStream> ConnectAsync() => MessageStream.ConnectAsync(Port);

    /// <summary>Waits until both have counted so many, the first one included.</summary>
    public Task EndedAsync(int requests) => Task.WhenAll(Api.EndedAsync(requests), Web.EndedAsync(requests));

    public Task RouteAsync(params ImmutableArray<RouteRule> rules) =>
        Web.MustApplyAsync(s => s with { RouteTables = s.RouteTables.SetItem(Cluster, new RouteTable(Cluster, rules)) });

    public Task ChangeClusterAsync(Func<Cluster, Cluster> change) =>
        Web.MustApplyAsync(s => s with { Clusters = s.Clusters.SetItem(Cluster, change(s.Clusters[Cluster])) });

    public Task LimitAsync(params ImmutableArray<RateLimitRule> limits) =>
        Api.MustApplyAsync(s => s with { RateLimits = s.RateLimits.SetItem("api", new RateLimitPolicy { Limits = limits }) });

    /// <summary>All else is allowed.</summary>
    public Task DenyAsync(params IntentionHttpMatch[] requests)
    {
        var policy = Sidecar.Policy("api", IntentionAction.Allow, Sidecar.Deny("web", "api") with
        {
            Permissions = [.. requests.Select(r => new IntentionPermission { Action = "deny", Http = r })],
        });
        return Api.MustApplyAsync(s => s.Gateway is null
            ? s with { Intentions = policy }
            : s with { OutsideIntentions = TerminatingGateway.IntentionsOf(policy) });
    }

    public async ValueTask DisposeAsync()
    {
        await Web.DisposeAsync();
        await Api.DisposeAsync();
        App.Dispose();
    }
}
