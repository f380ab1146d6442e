using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Numerics;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.WebUtilities;

namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>From a request to the number that decides about its instance, by the rules of a cluster.</summary>
internal sealed class RequestHash(ImmutableArray<HashRule> rules)
{
    private const int MaxAddressBytes = 16;

    /// <summary>Null when no rule found anything. A cookie that a rule misses is made and set on the answer.</summary>
    public ulong? Of(HttpContext http, IRandom random)
    {
        ulong? hash = null;
        foreach (var rule in rules)
        {
            var part = rule.Source switch
            {
                HashSource.Header => OfHeader(http.Request, rule.Name),
                HashSource.Cookie => OfCookie(http, rule, random),
                HashSource.QueryParameter => OfParameter(http.Request, rule.Name),
                _ => Of(http.Connection.RemoteIpAddress),
            };
            if (part is { } found)
            {
                hash = BitOperations.RotateLeft(hash ?? 0, 1) ^ found;
                if (rule.Terminal)
                {
                    break;
                }
            }
        }

        return hash;
    }

    /// <summary>For a connection, of which nothing is known but where it comes from.</summary>
    public ulong? OfConnection(EndPoint? client) => rules.Any(r => r.Source == HashSource.SourceAddress) ? Of((client as IPEndPoint)?.Address) : null;

    private static ulong? Of(IPAddress? address)
    {
        Span<byte> bytes = stackalloc byte[MaxAddressBytes];
        return address is not null && address.TryWriteBytes(bytes, out var length) ? StableHash.Of(bytes[..length]) : null;
    }

    private static ulong? OfHeader(HttpRequest request, string name)
    {
        var values = request.Headers[name];
        ulong? hash = null;
        foreach (var value in values)
        {
            hash = StableHash.Next(hash ?? 0) ^ StableHash.Of(value);
        }

        return hash;
    }

    private static ulong? OfParameter(HttpRequest request, string name)
    {
        foreach (var pair in new QueryStringEnumerable(request.QueryString.Value))
        {
            if (pair.DecodeName().Span.SequenceEqual(name))
            {
                return StableHash.Of(pair.DecodeValue().Span);
            }
        }

        return null;
    }

    private static ulong? OfCookie(HttpContext http, HashRule rule, IRandom random) =>
        RequestCookies.Of(http.Request.Headers.Cookie, rule.Name) is [var value, ..] ? StableHash.Of(value)
        : rule.CookieTtl is { } ttl ? StableHash.Of(SetCookie(http, rule, ttl, random))
        : null;

    /// <summary>A new cookie is set just before the answer starts: failed attempts wipe what was set before.</summary>
    private static string SetCookie(HttpContext http, HashRule rule, TimeSpan ttl, IRandom random)
    {
        var value = string.Create(CultureInfo.InvariantCulture, $"{BitConverter.DoubleToInt64Bits(random.NextDouble()):x16}{random.Next(int.MaxValue):x8}");
        var life = ttl > TimeSpan.Zero ? string.Create(CultureInfo.InvariantCulture, $"; Max-Age={ttl.TotalSeconds:0}") : "";
        var path = rule.CookiePath.Length > 0 ? $"; Path={rule.CookiePath}" : "";
        http.Response.OnStarting(
            static state =>
            {
                var (response, cookie) = ((HttpResponse, string))state;
                response.Headers.Append("Set-Cookie", cookie);
                return Task.CompletedTask;
            },
            (http.Response, $"{rule.Name}={value}{life}{path}; HttpOnly"));
        return value;
    }
}
