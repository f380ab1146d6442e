using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;
using Konsul.Mesh.Http.Http1;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.Forwarding.Tcp;
using Konsul.Mesh.Transport.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>
/// Protocol upgrades. YARP forwards the request like any other, and a <see cref="Tunnel"/> follows the 101: YARP's own supports only
/// WebSocket and SPDY, without a request body or half-close.
/// </summary>
internal static class Upgrade
{
    private const string WebSocket = "websocket";

    public static bool IsRequested(RequestContext context) =>
        (context.RequestHeaders.Upgrade.Count > 0
            && context.RequestHeaders.GetCommaSeparatedValues("Connection").Contains("upgrade", StringComparer.OrdinalIgnoreCase))
        || (HttpMethods.IsConnect(context.Method) && IsWebSocketOverHttp2(context.Http));

    /// <summary>RFC 8441: a CONNECT for one stream, which goes on as an upgrade over HTTP/1.1.</summary>
    public static bool IsWebSocketOverHttp2(HttpContext http) =>
        HttpMethods.IsConnect(http.Request.Method)
        && http.Features.Get<IHttpExtendedConnectFeature>() is { IsExtendedConnect: true, Protocol: WebSocket };

    /// <summary>Whether the protocol that the response has switched to is WebSocket.</summary>
    public static bool IsToWebSocket(HttpContext http) =>
        IsWebSocketOverHttp2(http) || WebSocket.Equals(http.Response.Headers.Upgrade, StringComparison.OrdinalIgnoreCase);

    /// <summary>Declines h2c and TLS: requests inside such a tunnel would bypass intentions and could forge an identity.</summary>
    public static void RemoveHttpOffers(IHeaderDictionary headers)
    {
        if (headers.Upgrade.Count > 0 && headers.Upgrade.ToString().Split(',') is var offers && offers.Any(CarriesHttp))
        {
            var others = string.Join(',', offers.Where(o => !CarriesHttp(o))).Trim();
            headers.Upgrade = others.Length > 0 ? others : null;
        }
    }

    public static void Offer(HttpContext http, HttpRequestMessage request, SendOptions options)
    {
        if (IsWebSocketOverHttp2(http))
        {
            options.Upgrade = WebSocket;
            return;
        }

        // YARP turns WebSocket and SPDY requests into GETs.
        request.Method = HttpMethod.Parse(http.Request.Method);
        options.Upgrade = http.Request.Headers.Upgrade.ToString();
    }

    /// <summary>An HTTP/2 client sends no Sec-WebSocket-Key, so the proxy makes the client's check (RFC 6455 section 4.1).</summary>
    /// <exception cref="HttpIOException">The upstream is not a WebSocket server.</exception>
    [SuppressMessage("Security", "CA5350", Justification = "RFC 6455 prescribes SHA-1.")]
    public static void VerifyAccept(HttpContext http, HttpResponseMessage response)
    {
        if (!IsWebSocketOverHttp2(http))
        {
            return;
        }

        var key = response.RequestMessage!.Headers.NonValidated["Sec-WebSocket-Key"];
        var expected = Convert.ToBase64String(SHA1.HashData(Encoding.ASCII.GetBytes($"{key}258EAFA5-E914-47DA-95CA-C5AB0DC85B11")));
        if (http.Response.Headers.SecWebSocketAccept != expected)
        {
            throw new HttpIOException(HttpRequestError.InvalidResponse, "Sec-WebSocket-Accept does not match the key.");
        }
    }

    /// <summary>Sends the response to the client, with the bytes that came behind it, and makes the request a tunnel.</summary>
    /// <param name="context">Has the headers of the 101.</param>
    /// <param name="upstream">The tunnel takes it from the context. If the client has gone, it ends with the request.</param>
    /// <param name="idleTimeout">May be infinite.</param>
    public static async Task AcceptAsync(RequestContext context, UpgradedContent upstream, TimeSpan idleTimeout, TimeProvider time)
    {
        var http = context.Http;
        try
        {
            var client = await (IsWebSocketOverHttp2(http) ? AcceptStreamAsync(http) : SwitchProtocolsAsync(http));
            context.EndResponse();
            if (!upstream.Received.IsEmpty)
            {
                await client.Stream.WriteAsync(upstream.Received, client.Aborted);
            }

            context.BytesRelayed = upstream.Received.Length;
            context.Tunnel = Tunnel.Replace(context, client, upstream, idleTimeout, time);
            context.Upgraded = null;
        }
        catch (Exception e) when (RelayEnd.IsConnectionError(e))
        {
            http.Abort();
        }
    }

    private static bool CarriesHttp(string offer) =>
        offer.Contains("h2c", StringComparison.OrdinalIgnoreCase)
        || offer.Split('/')[0].Trim().ToUpperInvariant() is "H2" or "HTTP" or "TLS";

    private static async Task<TunnelClient> AcceptStreamAsync(HttpContext http)
    {
        http.Response.Headers.Remove("Upgrade");
        http.Response.Headers.Remove("Sec-WebSocket-Accept");
        http.Response.StatusCode = StatusCodes.Status200OK;
        var stream = await http.Features.GetRequiredFeature<IHttpExtendedConnectFeature>().AcceptAsync();
        var lifetime = http.Features.GetRequiredFeature<IHttpRequestLifetimeFeature>();
        return new TunnelClient(stream, lifetime.Abort, lifetime.RequestAborted);
    }

    /// <summary>Does not use <see cref="IHttpUpgradeFeature"/>, which Kestrel refuses for a request with a body.</summary>
    private static async Task<TunnelClient> SwitchProtocolsAsync(HttpContext http)
    {
        var response = http.Response;
        var carrier = http.Features.GetRequiredFeature<StreamConnection>();
        carrier.BeginTunnel();
        response.Headers.Connection = "Upgrade";
        await response.Body.FlushAsync();
        return new TunnelClient(new UpgradedStream(carrier), carrier.Abort, carrier.ConnectionClosed);
    }
}
