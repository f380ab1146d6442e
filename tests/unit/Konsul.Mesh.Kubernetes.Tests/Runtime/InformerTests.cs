using System.Collections.Concurrent;
using k8s.Models;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.TestKit;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using static Konsul.Mesh.Kubernetes.Tests.Runtime.FakeApiServer;

namespace Konsul.Mesh.Kubernetes.Tests.Runtime;

public sealed class InformerTests
{
    private const string List = "{'metadata':{'resourceVersion':'1'},'items':[{'metadata':{'name':'a','resourceVersion':'1'}}]}";
    private const string Groups = "{'groups':[{'name':'konsul.io','versions':[{'groupVersion':'konsul.io/v1','version':'v1'}]}]}";
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(500);
    private readonly ManualTimeProvider _time = new();
    private readonly ResourceCache<V1Pod> _cache = new();
    private Informer<V1Pod> _informer = null!;
    private bool _isOptional;
    private int _lists;
    private int _watches;

    [Theory]
    [InlineData("", "{'groups':[]}", null, true)]
    [InlineData("konsul.io", null, null, true)]
    [InlineData("konsul.io", Groups, null, true)]
    [InlineData("konsul.io", Groups, "{'resources':[{'name':'pods'}]}", true)]
    [InlineData("konsul.io", Groups, "{'resources':[{'name':'others'}]}", false)]
    [InlineData("konsul.io", "{'groups':[]}", null, false)]
    public async Task NotFound_EmptiesTheCacheOnlyIfDiscoveryLacksTheType(string group, string? groups, string? resources, bool isKept)
    {
        await using var api = await StartAsync(group, http =>
        {
            var body = http.Request.Path.Value!.TrimEnd('/') switch
            {
                "/apis" => groups,
                "/apis/konsul.io/v1" => resources,
                _ => _watches == 0 ? List : null,
            };
            return RespondAsync(http, body is null ? 404 : 200, body ?? "{}");
        });

        await _time.AdvanceUntilAsync("it lists again", Step, () => _lists >= 3);

        Assert.Equal(isKept, _cache.All.Any());
    }

    [Fact]
    public async Task TypeWithTwoVersions_FollowsTheOneThatIsServed()
    {
        var served = "v1alpha2";
        var watched = new ConcurrentDictionary<string, bool>();
        await using var api = await StartAsync("konsul.io", http =>
        {
            var path = http.Request.Path.Value!.TrimEnd('/');
            var isServed = path == $"/apis/konsul.io/{served}/pods";
            if (isServed && IsWatch(http))
                watched[path.Split('/')[3]] = true;
            return path == "/apis" ? RespondAsync(http, 200, Groups.Replace("v1", served))
                : isServed && !IsWatch(http) ? RespondAsync(http, 200, List)
                : RespondAsync(http, isServed ? 410 : 404);
        }, otherVersion: "v1alpha2");
        await _time.AdvanceUntilAsync("it watches the old version", Step, () => watched.ContainsKey("v1alpha2"));

        served = "v1";
        await _time.AdvanceUntilAsync("it watches the new version", Step, () => watched.ContainsKey("v1"));

        Assert.Equal("v1", _cache.ApiVersion);
    }

    [Fact]
    public async Task NotFound_OnTheFirstList_IsNotSynced()
    {
        await using var api = await StartAsync("", http => RespondAsync(http, 404));

        await _time.AdvanceUntilAsync("it lists again", Step, () => _lists >= 2);

        Assert.False(_informer.Synced.IsCompleted);
    }

    [Theory]
    [InlineData(429)]
    [InlineData(503)]
    public async Task RetryAfter_IsHonoredWithoutANewList(int status)
    {
        var times = new DateTimeOffset[2];
        await using var api = await StartAsync("", http =>
        {
            if (!IsWatch(http))
                return RespondAsync(http, 200, List);
            if (_watches <= 2)
                times[_watches - 1] = _time.GetUtcNow();
            http.Response.Headers.RetryAfter = "5";
            return RespondAsync(http, status);
        });

        await _time.AdvanceUntilAsync("it watches again", Step, () => _watches >= 3);

        Assert.Equal(1, _lists);
        Assert.True(times[1] - times[0] >= TimeSpan.FromSeconds(5));
    }

    [Theory]
    [InlineData(429, false, false)]
    [InlineData(429, true, false)]
    [InlineData(410, false, true)]
    [InlineData(410, true, true)]
    public async Task FailedWatch_ListsAgainUnlessThrottled(int code, bool isEvent, bool listsAgain)
    {
        var status = $"{{'kind':'Status','apiVersion':'v1','status':'Failure','code':{code}}}";
        await using var api = await StartAsync("", http => !IsWatch(http) ? RespondAsync(http, 200, List)
            : isEvent ? RespondAsync(http, 200, $"{{'type':'ERROR','object':{status}}}")
            : RespondAsync(http, code, status));

        await _time.AdvanceUntilAsync("it watches again", Step, () => _watches >= 3);

        Assert.Equal(listsAgain, _lists > 1);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Forbidden_OnTheFirstList_CountsAsEmptyOnlyForAnOptionalType(bool isOptional)
    {
        _isOptional = isOptional;
        await using var api = await StartAsync("konsul.io", http => RespondAsync(http, 403));

        await _time.AdvanceUntilAsync("it lists again", Step, () => _lists >= 2);

        Assert.Equal((isOptional, isOptional), (_informer.Synced.IsCompleted, _cache.IsForbidden));
    }

    [Fact]
    public async Task SilentConnection_IsReplaced()
    {
        await using var api = await FakeApiServer.StartAsync(async http =>
        {
            await RespondAsync(http, 200, IsWatch(http) ? "{'type':'ADDED','object':{'metadata':{'name':'b'}}}" : List);
            await Task.Delay(IsWatch(http) ? Timeout.Infinite : 0, http.RequestAborted);
        });
        Run(api, "", TimeProvider.System, keepAlive: TimeSpan.FromSeconds(1));
        await Eventually.TrueAsync(() => _cache.Get("", "b") is not null, () => _cache.All.Count());

        var before = api.Relay.Connections;
        api.Relay.Freeze();

        await Eventually.TrueAsync(() => api.Relay.Connections > before, () => api.Relay.Connections);
    }

    private static bool IsWatch(HttpContext http) => http.Request.Query.ContainsKey("watch");

    private async Task<FakeApiServer> StartAsync(string group, RequestDelegate handle, string? otherVersion = null)
    {
        var api = await FakeApiServer.StartAsync(http =>
        {
            if (http.Request.Path.Value!.EndsWith("/pods", StringComparison.Ordinal))
                Interlocked.Increment(ref IsWatch(http) ? ref _watches : ref _lists);
            return handle(http);
        });
        Run(api, group, _time, otherVersion: otherVersion);
        return api;
    }

    private void Run(FakeApiServer api, string group, TimeProvider time, TimeSpan? keepAlive = null, string? otherVersion = null)
    {
        var type = new ResourceType(group, "v1", "pods") { IsOptional = _isOptional, OtherVersion = otherVersion };
        api.Run((client, stop) => (_informer = new(client, type, _cache, time, NullLogger.Instance)).RunAsync(stop), time, keepAlive);
    }
}
