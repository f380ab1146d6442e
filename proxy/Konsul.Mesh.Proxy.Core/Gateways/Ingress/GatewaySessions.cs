using System.Buffers.Text;
using System.Security.Cryptography;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Redis;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Gateways.Ingress;

/// <summary>
/// Ingress sessions, stored in Redis so that any gateway and instance can serve them. The browser holds a random ID in a cookie; Redis sees
/// only its hash. The app receives the session data in a request header and updates it with the same response header.
/// </summary>
/// <param name="life">The session idle timeout.</param>
internal sealed class GatewaySessions(RedisLink redis, TimeSpan life, SessionMetrics metrics)
{
    public const string Header = HeaderRules.Session;
    public const string Cookie = "konsul_session";
    public const string Kind = "session";
    private const int IdBytes = 32;

    /// <summary>Any response may have to wait for Redis before it starts, which only the general path can do.</summary>
    /// <param name="sessions">Null for a gateway without sessions.</param>
    public static bool NeedsGeneralPath(GatewaySessions? sessions) => sessions is not null;

    /// <summary>Loads the session before the request is forwarded.</summary>
    public async ValueTask EnterAsync(ProxyRequest request, bool isTls)
    {
        var http = GeneralPath.Require(request, "A session").Http;
        var headers = http.Request.Headers;
        HeaderRules.Set(new HeaderDictionaryEditor(headers), Header, null);

        // Strip the cookie: it is a bearer credential that apps do not need.
        var id = RequestCookies.Take(headers, Cookie);
        if (id is not null)
        {
            var (succeeded, data) = await redis.ExecuteAsync(Kind, HashedName.Of(id), (d, key) =>
                d.StringGetSetExpiryAsync(key, life));
            (data.HasValue ? metrics.Continued : succeeded ? metrics.Unknown : metrics.Unreachable).Inc();
            if (data.HasValue)
            {
                headers[Header] = data.ToString();
            }
            else
            {
                // Never adopt an unknown or expired ID.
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
                await redis.ExecuteAsync(Kind, HashedName.Of(id), (d, key) => d.KeyDeleteAsync(key));
                response.Cookies.Delete(Cookie, options);
                metrics.Ended.Inc();
            }

            return;
        }

        var kept = id ?? Base64Url.EncodeToString(RandomNumberGenerator.GetBytes(IdBytes));
        var saved = await redis.ExecuteAsync(Kind, HashedName.Of(kept), (d, key) => d.StringSetAsync(key, data, life));
        if (saved.Succeeded && id is null)
        {
            response.Cookies.Append(Cookie, kept, options);
            metrics.Begun.Inc();
        }
    }
}
