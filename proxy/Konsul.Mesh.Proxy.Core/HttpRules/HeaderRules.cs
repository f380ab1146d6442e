using System.Runtime.InteropServices;
using System.Text;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Model.Headers;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Core.HttpRules;

/// <summary>Rules for hop-by-hop and internal headers.</summary>
internal static class HeaderRules
{
    /// <summary>Identifies the peer to the app. A client's own value is never trusted.</summary>
    public const string ForwardedClientCertificate = "x-forwarded-client-cert";

    /// <summary>Carries the response flags of a local reply.</summary>
    public const string ResponseFlags = "x-konsul-response-flags";

    /// <summary>Carries session data between an ingress gateway and the app.</summary>
    public const string Session = "x-konsul-session";

    /// <summary>The caller's SPIFFE ID, for an authorizer. Its own sidecar replaces X-Forwarded-Client-Cert.</summary>
    public const string SourcePrincipal = "x-konsul-source-principal";

    /// <summary>The address that an app dialed, for a Destination that does not contain the Host.</summary>
    public const string OriginalAddress = "x-konsul-original-address";

    /// <summary>Marks a proxy's active health check. A caller's proxy removes it from every request that it forwards.</summary>
    public const string Probe = "x-konsul-probe";

    /// <summary>Under this name Kestrel keeps a Content-Length that a Transfer-Encoding overrules.</summary>
    private const string DroppedLength = "X-Content-Length";

    /// <summary>RFC 9110 section 7.6.1, RFC 7540 section 3.2.1, and <see cref="Http2Hint"/>.</summary>
    private static readonly string[] HopByHop =
        ["Connection", "Transfer-Encoding", "Keep-Alive", "Upgrade", "Proxy-Connection", "TE", "HTTP2-Settings", "ALPN"];

    private static readonly string[][] HopByHopByLength =
        [.. Enumerable.Range(0, HopByHop.Max(n => n.Length) + 1).Select(length => Array.FindAll(HopByHop, n => n.Length == length))];

    public static IEnumerable<string> HopByHopNames => HopByHop;

    public static bool IsHopByHop(string name)
    {
        foreach (var other in name.Length < HopByHopByLength.Length ? HopByHopByLength[name.Length] : [])
        {
            if (HttpSyntax.IsSameName(name, other))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Sanitizes request headers. Call once, before they are read.</summary>
    /// <param name="certificateHops">The number of proxies in front whose X-Forwarded-Client-Cert elements are trusted.</param>
    public static void Clean(IHeaderDictionary headers, int certificateHops)
    {
        var believed = certificateHops == 0
            ? ""
            : ForwardedClientCert.Last(headers[ForwardedClientCertificate].ToString(), certificateHops);
        headers.Remove(ForwardedClientCertificate);
        if (believed.Length > 0)
        {
            headers[ForwardedClientCertificate] = believed;
        }

        RemoveNamedByConnection(headers, headers.Connection.ToString());
    }

    /// <summary>Detects ambiguous body framing that Kestrel accepts (RFC 9112 sections 6.1 and 6.3).</summary>
    /// <returns>Null if the framing is unambiguous.</returns>
    public static string? Ambiguity(IHttpRequestFeature request)
    {
        var coding = request.Headers.TransferEncoding;
        return coding.Count == 0 ? null
            : coding.Count > 1 || !Is(coding.ToString(), "chunked") ? "unsupported transfer coding; only chunked is allowed"
            : request.Protocol == "HTTP/1.0" ? "Transfer-Encoding is not allowed in HTTP/1.0"
            : request.Headers.ContainsKey(DroppedLength) ? "request has both Transfer-Encoding and Content-Length"
            : null;
    }

    /// <summary>Whether the client marked this as the connection's last request (RFC 9112 section 9.3).</summary>
    public static bool IsLast(IHttpRequestFeature request) =>
        request.Headers.Connection is { Count: > 0 } options ? Is(options.ToString(), "close") : request.Protocol == "HTTP/1.0";

    public static bool IsGrpc(IHeaderDictionary request) =>
        request.ContentType.ToString() is var type && type.StartsWith("application/grpc", StringComparison.OrdinalIgnoreCase)
        && (type.Length == 16 || type[16] is '+' or ';');

    public static bool IsGrpc(ReadOnlySpan<byte> contentType) =>
        contentType.Length >= 16 && Ascii.EqualsIgnoreCase(contentType[..16], "application/grpc"u8)
        && contentType[16..] is [] or [(byte)'+' or (byte)';', ..];

    public static bool AcceptsEventStream(IHeaderDictionary request) =>
        request.Accept.ToString().Contains("text/event-stream", StringComparison.OrdinalIgnoreCase);

    public static bool WantsTrailers(IHeaderDictionary headers)
    {
        foreach (var value in headers.TE)
        {
            foreach (var range in value.AsSpan().Split(','))
            {
                if (Is(value.AsSpan(range).Trim(), "trailers"))
                {
                    return true;
                }
            }
        }

        return false;
    }

    /// <summary>Whether the field affects routing, authorization or forwarding, so that a trailer must not override it.</summary>
    public static bool IsDecidedByHead(string name) =>
        HttpSyntax.IsFraming(name) || Is(name, "authorization") || Is(name, "cookie") || Is(name, "te") || Is(name, "expect")
        || Is(name, "upgrade") || ClientHeaders.Find(name) is { SetBy: not HeaderSource.Client }
        || HeaderName.Hyphenate(name).StartsWith("x-forwarded-", StringComparison.OrdinalIgnoreCase);

    /// <summary>Replaces a header in every spelling that an app may take for it.</summary>
    /// <param name="value">Null only removes the header.</param>
    public static void Set(IHeaderEditor headers, string header, string? value)
    {
        headers.RemoveOtherSpellings(header);
        headers.Remove(header);
        if (value is not null)
        {
            headers.Append(header, value);
        }
    }

    /// <summary>Removes the fields of a request that a Connection header names.</summary>
    public static void RemoveNamedByConnection(IHeaderDictionary headers, string connection)
    {
        foreach (var name in CollectionsMarshal.AsSpan(NamedByConnection(connection)))
        {
            headers.Remove(name);
        }
    }

    /// <summary>Removes the fields of a response that its Connection header names.</summary>
    public static void RemoveNamedByConnection(FieldList fields)
    {
        if (fields.ValueOf("Connection") is { } connection && NamedByConnection(connection) is { } names)
        {
            // Without these, a cache further on would take one user's response for everyone's.
            names.RemoveAll(name => Is(name, "cache-control") || Is(name, "vary") || Is(name, "set-cookie"));
            names.ForEach(fields.Remove);
        }
    }

    /// <summary>The hop-by-hop fields that Connection lists (RFC 9110 section 7.6.1), but none that frames or upgrades a message.</summary>
    /// <remarks>Some load balancers pass Connection on, so a client could also use it to remove what they say about that client.</remarks>
    /// <returns>Null if there are none.</returns>
    private static List<string>? NamedByConnection(string connection)
    {
        List<string>? names = null;
        foreach (var range in connection.AsSpan().Split(','))
        {
            var name = connection.AsSpan(range).Trim();
            var isOption = name.IsEmpty || Is(name, "keep-alive") || Is(name, "close");
            var isKept = Is(name, "upgrade") || Is(name, "te") || Is(name, "connection") || Is(name, "host")
                || Is(name, "content-length") || Is(name, "transfer-encoding");
            if (!isOption && !isKept && ClientHeaders.Find(name.ToString()) is not { IsForTrustedProxies: true })
            {
                (names ??= []).Add(name.ToString());
            }
        }

        return names;
    }

    private static bool Is(ReadOnlySpan<char> name, string other) => name.Equals(other, StringComparison.OrdinalIgnoreCase);
}
