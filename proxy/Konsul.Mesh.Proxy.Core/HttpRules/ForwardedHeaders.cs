using System.Globalization;
using System.Net;
using Konsul.Mesh.Model.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace Konsul.Mesh.Proxy.Core.HttpRules;

/// <summary>
/// Reads the X-Forwarded headers. Clients can forge them, so only entries that trusted proxies added are kept. The first entry is therefore
/// always the client address that the outermost trusted proxy saw.
/// </summary>
internal static class ForwardedHeaders
{
    public const string For = "X-Forwarded-For";
    public const string Proto = "X-Forwarded-Proto";
    public const string Host = "X-Forwarded-Host";
    public const string Port = "X-Forwarded-Port";

    /// <summary>RFC 9440.</summary>
    public const string ClientCert = "Client-Cert";

    /// <summary>Counts the trusted proxies that a request has passed, from its connection back through X-Forwarded-For.</summary>
    /// <param name="limit">The most that may count; 0 for any number.</param>
    public static int CountHops(ReadOnlySpan<IPNetwork> trusted, int limit, IPAddress? remote, StringValues forwardedFor)
    {
        if (!AddressRanges.Contain(trusted, remote))
        {
            return 0;
        }

        // The first entry is the client, even if it has the address of a proxy.
        var entries = Entries(forwardedFor);
        var most = limit > 0 ? Math.Min(limit, entries.Length) : entries.Length;
        var hops = 1;
        while (hops < most && IPEndPoint.TryParse(entries[^hops], out var hop) && AddressRanges.Contain(trusted, hop.Address))
        {
            hops++;
        }

        return hops;
    }

    /// <summary>Takes the remote address from X-Forwarded-For, if the request passed through all trusted proxies.</summary>
    public static void UseTrustedAddress(HttpContext http, int trustedHops) =>
        http.Connection.RemoteIpAddress = CallerOf(http.Request.Headers[For], trustedHops) ?? http.Connection.RemoteIpAddress;

    /// <summary>The address that the outermost trusted proxy saw; null if the request bypassed any of them.</summary>
    public static IPAddress? CallerOf(StringValues forwardedFor, int trustedHops)
    {
        var entries = Entries(forwardedFor);
        return entries.Length >= trustedHops && IPEndPoint.TryParse(entries[^trustedHops], out var caller) ? caller.Address : null;
    }

    /// <summary>The address in the first entry; null if there is none.</summary>
    public static IPAddress? FirstOf(StringValues forwardedFor) =>
        Entries(forwardedFor) is [var first, ..] && IPEndPoint.TryParse(first, out var client) ? client.Address : null;

    /// <summary>The scheme that the outermost trusted proxy saw; null if the value names none.</summary>
    /// <remarks>A proxy either replaces the header or appends to it, so entries beyond their number are the client's.</remarks>
    public static string? SchemeOf(StringValues forwardedProto, int trustedHops) =>
        Entries(forwardedProto).TakeLast(trustedHops).FirstOrDefault()?.ToLowerInvariant() switch
        {
            // Traefik names a WebSocket's scheme.
            "http" or "ws" => "http",
            "https" or "wss" => "https",
            _ => null,
        };

    /// <summary>The port that the outermost proxy saw; null if the value names none.</summary>
    public static int? PortOf(StringValues forwardedPort) =>
        ushort.TryParse(Entries(forwardedPort).FirstOrDefault(), NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port > 0
            ? port
            : null;

    /// <summary>The entries that the trusted proxies wrote, followed by the address of the nearest one.</summary>
    public static string Extend(StringValues forwardedFor, int trustedHops, IPAddress remote)
    {
        var entries = Entries(forwardedFor);
        return entries.Length >= trustedHops ? string.Join(", ", [.. entries[^trustedHops..], Text(remote)]) : Text(remote);
    }

    public static string Text(IPAddress address) => (address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address).ToString();

    private static string[] Entries(StringValues values) =>
        values.ToString().Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
}
