using System.Net;
using System.Runtime.Versioning;
using System.Text;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.EndToEnd.Tests.Neighbors;

/// <summary>The largest accepted rate limits and JWT providers, filled by clients, at a sidecar with 64 MiB.</summary>
[SupportedOSPlatform("linux")]
public sealed class ClientStateTests() : LimitedProxyTestBase(ProxyLimits.SmallSidecarMebibytes)
{
    private const int Callers = 8;
    private const int MostLimits = 100;
    private const int MostKeys = 10_000_000;

    private HttpClient _api = null!;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task RateLimits_WithTheLargestMaxKeysAndLongKeys_AreBoundedByMemoryAndCheckSaysSo(int callsPerKey)
    {
        await StartAsync();

        // Limits that only log charge every request to all of them. A second call is over the quota, which the last limit enforces.
        await LimitAsync(Enumerable.Range(0, MostLimits).Select(i => new
        {
            Name = $"quota-{i}",
            Limit = 1,
            Window = "24h",
            Mode = "local",
            Key = (string[])["path"],
            MaxKeys = MostKeys,
            OnLimit = i == MostLimits - 1 ? "reject" : "log-only",
        }));
        await AwaitStatusAsync("/known", HttpStatusCode.TooManyRequests);
        Assert.DoesNotContain("MaxKeys", await CheckAsync(), StringComparison.Ordinal);

        await FloodAsync(6000 * callsPerKey, call => $"/{call / callsPerKey}".PadRight(call % 50 < 2 ? 7000 : 250, 'x'));

        await AssertCallsSucceedAsync(cancel => ExpectAsync("/known", HttpStatusCode.TooManyRequests, cancel));
        await AwaitCheckAsync($"MaxKeys {MostKeys} of the rate limit");
    }

    [Fact]
    public async Task RateLimits_WithTheLargestSlidingLogs_KeepTheirLogsInRedis()
    {
        Assert.SkipWhen(RedisProcess.Program is null, "redis-server is not installed.");
        await StartAsync("--redis", Mesh.Keep(await RedisProcess.StartAsync()).Address, "--redis-timeout", "10s");
        await LimitAsync(Enumerable.Range(0, 4).Select(i => new
        {
            Name = $"log-{i}",
            Limit = 10_000,
            Window = "24h",
            Mode = "sliding-log",
            Key = (string[])["path"],
            MaxKeys = MostKeys,
            Weight = 5000,
        }));
        await AwaitStatusAsync("/known", HttpStatusCode.TooManyRequests);

        await FloodAsync(40, call => $"/{call / 2}");

        await AssertCallsSucceedAsync(cancel => ExpectAsync("/7", HttpStatusCode.TooManyRequests, cancel));
    }

    [Fact]
    public async Task JwtProviders_ThatAllServeTheLargestJwks_AreAllLoaded()
    {
        const int Providers = 12;
        using var jwt = new TestJwt();
        var padding = string.Concat(Enumerable.Repeat("0,", ((1024 * 1024) - jwt.KeySet.Length) / 2));
        var jwks = jwt.KeySet.Replace("[", $"[{padding}", StringComparison.Ordinal);
        var issuer = Mesh.Keep(await FakeApp.StartAsync(context => context.Response.WriteAsync(jwks)));
        await StartAsync();

        await RequireTokensAsync(Providers, new { Remote = new { URI = $"http://127.0.0.1:{issuer.Port}/", RequestTimeoutMs = 20_000 } });

        for (var provider = 0; provider < Providers; provider++)
        {
            await AwaitStatusAsync(WithToken(jwt, provider, 0), HttpStatusCode.OK);
        }

        await AssertCallsSucceedAsync(cancel => ExpectAsync(WithToken(jwt, 0, 0), HttpStatusCode.OK, cancel));
    }

    [Fact]
    public async Task JwtProviders_WithTheLargestCachesAndLongTokens_AreBoundedByMemoryAndCheckSaysSo()
    {
        const int Providers = 3;
        using var jwt = new TestJwt();
        await StartAsync();
        await RequireTokensAsync(Providers, new { Local = new { JWKS = Convert.ToBase64String(Encoding.UTF8.GetBytes(jwt.KeySet)) } });

        await FloodAsync(34_000, user => WithToken(jwt, user % Providers, user));

        await AssertCallsSucceedAsync(cancel => ExpectAsync(WithToken(jwt, 0, 0), HttpStatusCode.OK, cancel));
        await AwaitCheckAsync($"a cache of {int.MaxValue} tokens");
    }

    private static string WithToken(TestJwt jwt, int provider, int user)
    {
        var claims = $$"""{"iss":"idp-{{provider}}","sub":"{{user}}","exp":99999999999,"about":"{{new string('x', 1000)}}"}""";
        lock (jwt)
        {
            return $"/?access_token={jwt.Sign("ES256", claims)}";
        }
    }

    private async Task StartAsync(params string[] options)
    {
        var app = Mesh.Keep(await FakeApp.SayingAsync("api"));
        await StartLimitedSidecarAsync("api", app.Port, "http", options);
        _api = Keep(new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{await AddCallerAsync("web")}") });
        await AwaitStatusAsync("/", HttpStatusCode.OK);
    }

    private Task LimitAsync<T>(IEnumerable<T> limits) =>
        Mesh.Server.PutAsync("/v1/config", new { Kind = "rate-limit", Name = "api", Limits = limits });

    private async Task RequireTokensAsync(int providers, object keySet)
    {
        var names = Enumerable.Range(0, providers).Select(i => $"idp-{i}").ToList();
        foreach (var name in names)
        {
            var cache = new { Size = int.MaxValue };
            var provider =
                new { Kind = "jwt-provider", Name = name, Issuer = name, Audiences = "*", JSONWebKeySet = keySet, CacheConfig = cache };
            await Mesh.Server.PutAsync("/v1/config", provider);
        }

        var required = new { Providers = names.Select(name => new { Name = name }) };
        var sources = new[] { new { Name = "web", Action = "allow" } };
        await Mesh.Server.PutAsync("/v1/config", new { Kind = "service-intentions", Name = "api", JWT = required, Sources = sources });
        await AwaitStatusAsync("/", HttpStatusCode.Unauthorized);
    }

    private Task FloodAsync(int calls, Func<int, string> target) =>
        Parallel.ForAsync(0, calls, new ParallelOptions { MaxDegreeOfParallelism = Callers }, async (call, cancel) =>
        {
            using var response = await _api.GetAsync(target(call), cancel);
            Assert.True(response.StatusCode is HttpStatusCode.OK or HttpStatusCode.TooManyRequests, $"call {call}: {response.StatusCode}");
        });

    private async Task ExpectAsync(string target, HttpStatusCode status, CancellationToken cancel)
    {
        using var response = await _api.GetAsync(target, cancel);
        Assert.Equal(status, response.StatusCode);
    }

    private Task AwaitStatusAsync(string target, HttpStatusCode status) => ServedAsync(cancel => ExpectAsync(target, status, cancel));

    private Task AwaitCheckAsync(string finding) => Eventually.HoldsAsync("check names the memory limit", async () =>
    {
        var output = await CheckAsync();
        var isShown = output.Contains(finding, StringComparison.Ordinal) && output.Contains("64 MiB", StringComparison.Ordinal);
        return isShown ? null : output;
    });

    private async Task<string> CheckAsync() => (await Ctl.RunAsync(Mesh, "check")).Output;
}
