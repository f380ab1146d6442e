using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Core.Tests.Routing;

/// <summary>Routing over real sockets. The upstream is "api"; routes lead to "blue" and "green".</summary>
public sealed class RouteTests : IAsyncLifetime
{
    private const string Api = "api.default.dc1";
    private const string Blue = "blue.default.dc1";
    private const string Green = "green.default.dc1";
    private static readonly RouteMirror Copies = new("shadow.default.dc1", 100) { Timeout = Eventually.DefaultTimeout };
    private readonly CertFactory _certs = new();
    private readonly List<IAsyncDisposable> _open = [];
    private Sidecar _web = null!;
    private HttpClient _client = null!;

    public async ValueTask InitializeAsync()
    {
        _web = await Sidecar.StartAsync(_certs, "web");
        _open.Add(_web);
        await AddAsync("blue");
        await AddAsync("green");
        _client = Sidecar.Client(await AddAsync("api"), h => h.AllowAutoRedirect = false);
    }

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        foreach (var open in _open)
        {
            await open.DisposeAsync();
        }
    }

    [Fact]
    public async Task PathHeaderAndMethod_FirstRuleThatMatches_Decides()
    {
        await RouteAsync(
            Forward(Blue, new() { PathPrefix = "/admin" }),
            Forward(Green, new() { Header = [new() { Name = "x-debug", Exact = "1" }], Methods = ["PUT"] }),
            Forward(Api));

        Assert.StartsWith("blue", await _client.GetStringAsync("/admin/x"), StringComparison.Ordinal);
        Assert.StartsWith("blue", await _client.GetStringAsync("/a/%2e%2e/%61dmin"), StringComparison.Ordinal);
        Assert.StartsWith("api", await _client.GetStringAsync("/other?/admin"), StringComparison.Ordinal);
        using var put = new HttpRequestMessage(HttpMethod.Put, "/") { Headers = { { "x-debug", "1" } } };
        using var answer = await _client.SendAsync(put);
        Assert.StartsWith("green", await answer.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Split_Requests_AreSharedExactly()
    {
        await RouteAsync(new RouteRule { Shares = [new RouteShare(Blue, 250_000), new RouteShare(Green, 750_000)] });

        var blue = 0;
        for (var i = 0; i < 200; i++)
        {
            blue += (await _client.GetStringAsync("/")).StartsWith("blue", StringComparison.Ordinal) ? 1 : 0;
        }

        Assert.InRange(blue, 48, 52);
    }

    [Fact]
    public async Task RewriteAndHeaders_ReachTheAppAndTheClient()
    {
        var share = new RouteShare(Blue, RouteShare.Whole)
        {
            RequestHeaders = new() { Set = Map("x-set", "new"), Add = Map("x-add", "more"), Remove = ["x-secret"] },
            ResponseHeaders = new() { Set = Map("x-from", "route"), Remove = ["x-app"] },
        };
        await RouteAsync(new RouteRule { Match = new() { PathPrefix = "/old" }, PrefixRewrite = "/", Shares = [share] }, Forward(Api));
        using var request = new HttpRequestMessage(HttpMethod.Get, "/old/a%20b%2Fc?q=1") { Headers = { { "x-set", "old" }, { "x-add", "one" }, { "x-secret", "s" } } };

        using var answer = await _client.SendAsync(request);

        Assert.Equal("blue GET /a%20b%2Fc?q=1 set=new add=one,more secret= body=", (await answer.Content.ReadAsStringAsync()).Replace(", ", ",", StringComparison.Ordinal));
        Assert.Equal("route", answer.Headers.GetValues("x-from").Single());
        Assert.False(answer.Headers.Contains("x-app"));
    }

    [Theory]
    [InlineData("/old/a?b=c", "/new/a?b=c")]
    [InlineData("/old//evil.example", "/new//evil.example")]
    public async Task Redirect_OfAPrefix_KeepsTheRest(string target, string location)
    {
        await RouteAsync(
            new RouteRule { Match = new() { PathPrefix = "/old" }, Redirect = new() { PathPrefix = "/new", StatusCode = 308 } }, Forward(Api));

        using var answer = await _client.GetAsync(target);

        Assert.Equal((HttpStatusCode)308, answer.StatusCode);
        Assert.Equal(location, answer.Headers.GetValues("location").Single());
    }

    [Fact]
    public async Task Redirect_ToTheRoot_CannotBeTurnedIntoAnotherHost()
    {
        await RouteAsync(new RouteRule { Match = new() { PathPrefix = "/old" }, Redirect = new() { PathPrefix = "/" } }, Forward(Api));

        using var answer = await _client.GetAsync("/old//evil.example/");

        Assert.Equal("/evil.example/", answer.Headers.GetValues("location").Single());
    }

    [Fact]
    public async Task Redirect_ToAnotherHost_NamesItWhole()
    {
        await RouteAsync(new RouteRule { Redirect = new() { Scheme = "https", Host = "www.example.com" } });

        using var answer = await _client.GetAsync("/a?b");

        Assert.Equal("https://www.example.com/a?b", answer.Headers.GetValues("location").Single());
    }

    [Fact]
    public async Task Response_AndFault_AnswerWithoutTheService()
    {
        await RouteAsync(
            new RouteRule { Match = new() { PathExact = "/health" }, Response = new() { StatusCode = 202, Body = "fine", Headers = Map("x-a", "b") } },
            new RouteRule { Fault = new() { AbortPercent = 50, AbortStatus = 418 }, Shares = [new RouteShare(Blue, RouteShare.Whole)] });

        using var health = await _client.GetAsync("/health");
        var answers = new List<HttpStatusCode>();
        for (var i = 0; i < 20; i++)
        {
            using var answer = await _client.GetAsync("/");
            answers.Add(answer.StatusCode);
        }

        Assert.Equal((HttpStatusCode.Accepted, "fine", "b"), (health.StatusCode, await health.Content.ReadAsStringAsync(), health.Headers.GetValues("x-a").Single()));
        Assert.InRange(answers.Count(a => a == (HttpStatusCode)418), 9, 11);
        Assert.All(answers, a => Assert.True(a is HttpStatusCode.OK or (HttpStatusCode)418));
    }

    [Fact]
    public async Task Mirror_Request_ArrivesThereToo()
    {
        var copied = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        await AddAsync("shadow", async c =>
        {
            copied.TrySetResult($"{c.Request.Method} {c.Request.Path} {await new StreamReader(c.Request.Body).ReadToEndAsync()}");
        });
        await RouteAsync(Forward(Blue) with { Mirrors = [Copies] });

        using var answer = await _client.PostAsync("/x", new StringContent("hello"));

        Assert.Equal("blue POST /x set= add= secret= body=hello", await answer.Content.ReadAsStringAsync());
        Assert.Equal("POST /x hello", await copied.Task.WaitAsync(Eventually.DefaultTimeout));
    }

    [Fact]
    public async Task Mirror_BeyondItsLimits_GetsNoCopy()
    {
        var copies = 0;
        var open = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await AddAsync("shadow", async c =>
        {
            Interlocked.Increment(ref copies);
            await open.Task;
        });
        var mirrors = _web.Metrics.Mirrors;
        await RouteAsync(Forward(Blue) with { Mirrors = [Copies with { MaxBodyBytes = 4 }] });
        using var large = await _client.PostAsync("/", new StringContent("hello"));
        await Eventually.HoldsAsync("the large one is dropped", () => Task.FromResult(mirrors.Dropped("shadow.default.dc1").Value == 1));

        await RouteAsync(Forward(Blue) with { Mirrors = [Copies with { MaxRequests = 2 }] });
        for (var i = 0; i < 5; i++)
        {
            using var answer = await _client.PostAsync("/", new StringContent("hi"));
            Assert.Equal(HttpStatusCode.OK, answer.StatusCode);
        }

        await Eventually.HoldsAsync("two copies arrive", () => Task.FromResult(Volatile.Read(ref copies) == 2));
        Assert.Equal(4, mirrors.Dropped("shadow.default.dc1").Value);
        open.SetResult();
        await Eventually.HoldsAsync("both count as sent", () => Task.FromResult(mirrors.Sent("shadow.default.dc1").Value == 2));
    }

    [Fact]
    public async Task Tcp_Connections_GoWhereTheTableLeads()
    {
        using var echo = TcpEcho.Start();
        await using var db = await Sidecar.ForAppAsync(_certs, "db", echo.Port, ServiceProtocol.Tcp);
        await _web.AddUpstreamAsync("db", ServiceProtocol.Tcp, ("a", db.InboundPort));
        var port = await _web.AddUpstreamAsync("alias", ServiceProtocol.Tcp);
        await _web.MustApplyAsync(s => s with
        {
            RouteTables = s.RouteTables.SetItem("alias.default.dc1", new RouteTable("alias.default.dc1", [Forward("db.default.dc1")])),
        });

        using var connection = new TcpClient("127.0.0.1", port);

        Assert.Equal("ping", await TcpEcho.RoundTripAsync(connection, "ping"));
    }

    [Fact]
    public async Task Table_WithAnUnknownCluster_IsRefused()
    {
        var refusal = await _web.ApplyAsync(s => s with
        {
            RouteTables = ImmutableDictionary<string, RouteTable>.Empty.Add(Api, new RouteTable(Api, [Forward("nowhere")])),
        });

        Assert.Contains("nowhere", refusal, StringComparison.Ordinal);
        Assert.StartsWith("api", await _client.GetStringAsync("/"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Tables_ChangedUnderLoad_CostNoRequest()
    {
        await using var load = Load.Start(_client.BaseAddress!.Port);
        for (var round = 0; round < 100; round++)
        {
            var (name, cluster) = (round % 3) switch { 0 => ("blue", Blue), 1 => ("green", Green), _ => ("api", "") };
            await (cluster.Length > 0 ? RouteAsync(Forward(cluster)) : _web.MustApplyAsync(s => s with { RouteTables = s.RouteTables.Remove(Api) }));
            if (round % 10 == 0)
            {
                await load.SeeAsync($"{name} GET / set= add= secret= body=");
            }
        }

        Assert.Empty(await load.StopAsync());
    }

    private static RouteRule Forward(string cluster, ServiceRouteHttpMatch? match = null) =>
        new() { Match = match, Shares = [new RouteShare(cluster, RouteShare.Whole)] };

    private static ImmutableSortedDictionary<string, string> Map(string name, string value) =>
        ImmutableSortedDictionary<string, string>.Empty.Add(name, value);

    private Task RouteAsync(params ImmutableArray<RouteRule> rules) =>
        _web.MustApplyAsync(s => s with { RouteTables = s.RouteTables.SetItem(Api, new RouteTable(Api, rules)) });

    /// <summary>An upstream of web with one instance; returns its local port.</summary>
    private async Task<int> AddAsync(string service, RequestDelegate? handle = null)
    {
        var app = await FakeApp.StartAsync(handle ?? (c => ShowAsync(service, c)));
        var sidecar = await Sidecar.ForAppAsync(_certs, service, app.Port);
        _open.InsertRange(0, [sidecar, app]);
        return await _web.AddUpstreamAsync(service, ServiceProtocol.Http, ("a", sidecar.InboundPort));
    }

    private static async Task ShowAsync(string service, HttpContext context)
    {
        var (request, headers) = (context.Request, context.Request.Headers);
        context.Response.Headers["x-app"] = "yes";
        var body = await new StreamReader(request.Body).ReadToEndAsync();
        await context.Response.WriteAsync(
            $"{service} {request.Method} {context.Features.Get<IHttpRequestFeature>()!.RawTarget} set={headers["x-set"]} add={headers["x-add"]} secret={headers["x-secret"]} body={body}");
    }
}
