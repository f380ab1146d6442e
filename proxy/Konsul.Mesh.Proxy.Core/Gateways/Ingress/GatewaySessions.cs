using System.Buffers.Text;
using System.Security.Cryptography;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Redis;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Gateways.Ingress;

/// <summary>
/// Sessions of people outside, kept in Redis, so that any gateway and any instance serves them. The browser holds a random id in a cookie; an app gets what
/// it stored in a request header and stores anew by the same header of its answer. Redis knows a hash of the id only.
/// </summary>
/// <param name="redis">Where they are.</param>
/// <param name="life">Of a session after its last request.</param>
/// <param name="metrics">What is counted.</param>
internal sealed class GatewaySessions(RedisLink redis, TimeSpan life, SessionMetrics metrics)
{
    public const string Header = HeaderRules.Session;
    public const string Cookie = "konsul_session";
    public const string Kind = "session";
    private const int IdBytes = 32;

    /// <summary>Before the request is sent on.</summary>
    public async ValueTask EnterAsync(HttpContext http, bool isTls)
    {
        var headers = http.Request.Headers;
        HeaderRules.Set(new HeaderDictionaryEditor(headers), Header, null);

        // Apps have no use for it, and whoever has it has the session.
        var id = RequestCookies.Take(headers, Cookie);
        if (id is not null)
        {
            var (succeeded, data) = await redis.ExecuteAsync(Kind, HashedName.Of(id), (d, key) =>
                d.StringGetSetExpiryAsync(key, life)).ConfigureAwait(false);
            (data.HasValue ? metrics.Continued : succeeded ? metrics.Unknown : metrics.Unreachable).Inc();
            if (data.HasValue)
            {
                headers[Header] = data.ToString();
            }
            else
            {
                // An id that somebody made up, or that is over, is not taken on.
                id = null;
            }
        }

        http.Response.OnStarting(() => LeaveAsync(http.Response, id, isTls));
    }

    /// <summary>An empty value ends the session.</summary>
    private async Task LeaveAsync(HttpResponse response, string? id, bool isTls)
    {
        if (!response.Headers.Remove(Header, out var stored))
        {
            return;
        }

        var data = stored.ToString();
        var options = new CookieOptions { HttpOnly = true, Path = "/", SameSite = SameSiteMode.Lax, Secure = isTls };
        if (data.Length == 0)
        {
            if (id is not null)
            {
                await redis.ExecuteAsync(Kind, HashedName.Of(id), (d, key) => d.KeyDeleteAsync(key)).ConfigureAwait(false);
                response.Cookies.Delete(Cookie, options);
                metrics.Ended.Inc();
            }

            return;
        }

        var kept = id ?? Base64Url.EncodeToString(RandomNumberGenerator.GetBytes(IdBytes));
        var saved = await redis.ExecuteAsync(Kind, HashedName.Of(kept), (d, key) => d.StringSetAsync(key, data, life))
            .ConfigureAwait(false);
        if (saved.Succeeded && id is null)
        {
            response.Cookies.Append(Cookie, kept, options);
            metrics.Begun.Inc();
        }
    }
}
