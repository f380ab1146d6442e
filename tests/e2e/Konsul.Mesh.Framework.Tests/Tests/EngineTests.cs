using System.Net;
using System.Net.Sockets;

namespace FrameworkTests;

/// <summary>The engine's features that run on the app's version of a library.</summary>
public sealed class EngineTests(Sites sites)
{
    private readonly HttpClient _client = Sites.ClientOf(sites.Meshed);

    [Fact]
    public async Task RateLimit_IsKeptInRedis()
    {
        var limit = new { Name = "once", Match = new { PathPrefix = "/guarded/limit" }, Limit = 1, Window = "1h", Mode = "exact" };
        await sites.ConfigureAsync(new { Kind = "rate-limit", Name = "back", Limits = new[] { limit } });

        await UntilStatusAsync("/forwarded/guarded/limit", HttpStatusCode.TooManyRequests);

        using var redis = new TcpClient("127.0.0.1", sites.RedisPort);
        await redis.GetStream().WriteAsync("KEYS *once*\r\n"u8.ToArray());
        Assert.Matches(@"^\*[1-9]", await new StreamReader(redis.GetStream()).ReadLineAsync());
    }

    [Fact]
    public async Task Intention_WithAJwt_AdmitsOnlyAValidToken()
    {
        var keys = new { Local = new { JWKS = Convert.ToBase64String(await _client.GetByteArrayAsync("/call/keys")) } };
        var token = await _client.GetStringAsync("/call/token");
        await sites.ConfigureAsync(new { Kind = "jwt-provider", Name = "back", App.Back.Issuer, Audiences = "*", JSONWebKeySet = keys });
        object[] permissions =
        [
            new { Action = "allow", HTTP = new { PathExact = "/guarded/jwt" }, JWT = new { Providers = new[] { new { Name = "back" } } } },
            new { Action = "deny", HTTP = new { PathExact = "/guarded/jwt" } },
            new { Action = "allow", HTTP = new { PathPrefix = "/" } },
        ];
        await sites.ConfigureAsync(
            new { Kind = "service-intentions", Name = "back", Sources = new[] { new { Name = "front", Permissions = permissions } } });

        _client.DefaultRequestHeaders.Authorization = new("Bearer", token[..^4] + "AAAA");
        await UntilStatusAsync("/forwarded/guarded/jwt", HttpStatusCode.Unauthorized);
        _client.DefaultRequestHeaders.Authorization = new("Bearer", token);
        Assert.Equal("jwt", await _client.GetStringAsync("/forwarded/guarded/jwt"));
    }

    /// <summary>It runs within a second of an app's start, long before the sites are up.</summary>
    [Fact]
    public void SelfTest_FindsNoFaultInThisRuntime() => Assert.False(sites.Programs.HasWritten("RuntimeSelfTest"), sites.Programs.Output);

    private Task UntilStatusAsync(string path, HttpStatusCode status) =>
        sites.Programs.EventuallyAsync(async () => Assert.Equal(status, (await _client.GetAsync(path)).StatusCode));
}
