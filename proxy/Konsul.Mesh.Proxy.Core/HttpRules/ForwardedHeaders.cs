using System.Globalization;
using System.Net;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace Konsul.Mesh.Proxy.Core.HttpRules;

/// <summary>
/// Sets the X-Forwarded headers. Clients can forge them, so only entries appended by trusted proxies are kept. The first entry is therefore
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

    public const string ClientCertChain = "Client-Cert-Chain";

    /// <summary>With those that ingress-nginx sets, which an app that used to be behind it may still believe.</summary>
    private static readonly string[] OfCertificate =
        [ClientCert, ClientCertChain, "ssl-client-verify", "ssl-client-subject-dn", "ssl-client-issuer-dn", "ssl-client-cert"];

    private static readonly string[] Others = ["Forwarded", "X-Real-IP", Host, Port, .. OfCertificate];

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

    /// <summary>The scheme that the outermost proxy saw; null if the value names none.</summary>
    public static string? SchemeOf(StringValues forwardedProto) => Entries(forwardedProto).FirstOrDefault()?.ToLowerInvariant() switch
    {
        "http" => "http",
        "https" => "https",
        _ => null,
    };

    /// <summary>The port that the outermost proxy saw; null if the value names none.</summary>
    public static int? PortOf(StringValues forwardedPort) =>
        ushort.TryParse(Entries(forwardedPort).FirstOrDefault(), NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port > 0
            ? port
            : null;

    /// <param name="trustedHops">The number of trusted proxies in front of this one.</param>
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

    /// <summary>Replaces every claim about the client's certificate.</summary>
    /// <param name="certificate">Null if none was verified.</param>
    public static void SetCertificate(IHeaderEditor headers, string? certificate)
    {
        foreach (var name in OfCertificate)
        {
            HeaderRules.Set(headers, name, name == ClientCert ? certificate : null);
        }
    }

    /// <summary>Adds the host and port that the client asked for, unless a trusted proxy has. Call it after <see cref="Apply"/>.</summary>
    public static void AddHost(IHeaderEditor headers)
    {
        if (headers.Header("Host") is not [{ Length: > 0 } host])
        {
            return;
        }

        if (headers.Header(Host).Count == 0)
        {
            headers.Append(Host, host);
        }

        if (headers.Header(Port).Count == 0)
        {
            var port = HostName.PortOf(headers.Header(Host), isTls: SchemeOf(headers.Header(Proto)) == "https");
            headers.Append(Port, port.ToString(CultureInfo.InvariantCulture));
        }
    }

    private static string[] Entries(StringValues values) =>
        values.ToString().Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
}
