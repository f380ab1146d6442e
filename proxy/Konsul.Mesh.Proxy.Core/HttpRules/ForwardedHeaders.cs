using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace Konsul.Mesh.Proxy.Core.HttpRules;

/// <summary>
/// Who called, as services behind the gateway are told. A caller may write anything: of what came, only the entries that trusted proxies in front
/// of the gateway appended are kept, so that the first entry is always the caller that the outermost of them saw.
/// </summary>
internal static class ForwardedHeaders
{
    public const string For = "X-Forwarded-For";
    public const string Proto = "X-Forwarded-Proto";

    private static readonly string[] Others = ["Forwarded", "X-Real-IP", "X-Forwarded-Host", "X-Forwarded-Port"];

    /// <summary>Makes the caller whom trusted proxies name the one that the request comes from, for whoever asks; not if it did not come by all of them.</summary>
    public static void UseTrustedAddress(HttpContext http, int trustedHops) =>
        http.Connection.RemoteIpAddress = CallerOf(http.Request.Headers[For], trustedHops) ?? http.Connection.RemoteIpAddress;

    /// <summary>What the first of so many proxies saw; null if the request did not come by all of them.</summary>
    public static IPAddress? CallerOf(StringValues forwardedFor, int trustedHops)
    {
        var entries = Entries(forwardedFor);
        return entries.Length >= trustedHops && IPEndPoint.TryParse(entries[^trustedHops], out var caller) ? caller.Address : null;
    }

    /// <param name="headers">Of the request.</param>
    /// <param name="client">Who is connected.</param>
    /// <param name="isTls">Whether by TLS.</param>
    /// <param name="trustedHops">Proxies in front of this one whose word is taken.</param>
    public static void Apply(IHeaderEditor headers, IPAddress client, bool isTls, int trustedHops)
    {
        var address = (client.IsIPv4MappedToIPv6 ? client.MapToIPv4() : client).ToString();
        if (trustedHops > 0 && Entries(headers.Header(For)) is var came && came.Length >= trustedHops)
        {
            address = string.Join(", ", [.. came[^trustedHops..], address]);
        }

        foreach (var name in Others)
        {
            headers.RemoveLookalikes(name);
            if (trustedHops == 0)
            {
                headers.Remove(name);
            }
        }

        HeaderRules.Set(headers, For, address);
        if (trustedHops == 0 || headers.Header(Proto).Count == 0)
        {
            HeaderRules.Set(headers, Proto, isTls ? "https" : "http");
        }
        else
        {
            headers.RemoveLookalikes(Proto);
        }
    }

    private static string[] Entries(StringValues forwardedFor) =>
        forwardedFor.ToString().Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
}
