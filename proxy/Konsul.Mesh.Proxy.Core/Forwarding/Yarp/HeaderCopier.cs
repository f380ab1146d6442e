using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;
using Yarp.ReverseProxy.Transforms;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>
/// Copies end-to-end headers between Kestrel and the connection pools. YARP's own copy drops headers such as Proxy-Authorization and
/// Alt-Svc, and takes each field through <see cref="System.Net.Http.Headers.HttpHeaders"/>.
/// </summary>
internal static class HeaderCopier
{
    /// <summary>Room for the fields that the proxy usually adds: the client certificate, and TE or ALPN.</summary>
    private const int OwnFields = 2;

    /// <summary>Returns the fields to forward, except those that the pools expect in <paramref name="message"/> itself.</summary>
    public static FieldList CopyRequest(IHeaderDictionary headers, HttpRequestMessage message)
    {
        var fields = new FieldList(headers.Count + OwnFields);
        foreach (var (name, values) in headers)
        {
            if (HeaderRules.IsHopByHop(name) || !HttpSyntax.IsToken(name))
            {
                continue;
            }

            if (HttpSyntax.IsSameName(name, "Content-Length") || HttpSyntax.IsSameName(name, "Content-Type")
                || HttpSyntax.IsSameName(name, "Expect"))
            {
                AddTo(message, name, values);
            }
            else if (values.Count == 1)
            {
                fields.Add(name, values.ToString());
            }
            else if (HttpSyntax.IsSameName(name, "Cookie"))
            {
                // RFC 9113 section 8.2.3.
                fields.Add(name, string.Join("; ", values.ToArray()));
            }
            else
            {
                foreach (var value in values)
                {
                    fields.Add(name, value ?? "");
                }
            }
        }

        // RFC 9112 section 6.3.
        if (headers.TransferEncoding.Count > 0)
        {
            message.Content?.Headers.Remove("Content-Length");
        }

        return fields;
    }

    /// <summary>Only YARP can add the empty content that a content header needs in a request without a body.</summary>
    private static void AddTo(HttpRequestMessage message, string name, StringValues values) =>
        RequestTransform.AddHeader(new RequestTransformContext { ProxyRequest = message }, name, values);

    /// <summary>Whether a response field reaches the client.</summary>
    public static bool IsForwarded(string name, int status) => !HeaderRules.IsHopByHop(name)
        || (status is StatusCodes.Status101SwitchingProtocols or StatusCodes.Status426UpgradeRequired
            && HttpSyntax.IsSameName(name, "Upgrade"));

    public static void CopyResponse(FieldList fields, int status, IHeaderDictionary headers)
    {
        foreach (var (name, value) in fields.AsSpan())
        {
            if (IsForwarded(name, status))
            {
                headers[name] = StringValues.Concat(headers[name], value);
            }
        }

        // RFC 9112 section 6.3.
        if (fields.Contains("Transfer-Encoding"))
        {
            headers.ContentLength = null;
        }
    }
}
