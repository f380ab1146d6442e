using System.Net;
using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Forwarding.Tcp;
using Konsul.Mesh.Transport.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Yarp.ReverseProxy.Forwarder;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>
/// Protocol upgrades over HTTP/1.1. The forwarder carries WebSocket and SPDY itself; for every other token it drops the Upgrade header, so those
/// are carried here: the head goes through as it is, and after a 101 both directions are copied until each has ended.
/// </summary>
internal static class Upgrade
{
    private const string WebSocket = "websocket";

    public static bool IsAskedFor(HttpContext http) =>
        (http.Request.Headers.Upgrade.Count > 0 && http.Features.Get<IHttpUpgradeFeature>() is { IsUpgradableRequest: true })
        || IsWebSocketOverHttp2(http);

    /// <summary>RFC 8441: a CONNECT for one stream, which goes on as an upgrade over HTTP/1.1.</summary>
    public static bool IsWebSocketOverHttp2(HttpContext http) =>
        HttpMethods.IsConnect(http.Request.Method)
        && http.Features.Get<IHttpExtendedConnectFeature>() is { IsExtendedConnect: true, Protocol: WebSocket };

    public static bool IsKnownToForwarder(HttpContext http)
    {
        if (IsWebSocketOverHttp2(http))
        {
            return true;
        }

        var token = http.Request.Headers.Upgrade.ToString();
        return token.Equals(WebSocket, StringComparison.OrdinalIgnoreCase) || token.StartsWith("SPDY/", StringComparison.OrdinalIgnoreCase);
    }

    public static async ValueTask<ForwarderError> ForwardAsync(
        RequestContext context, string prefix, ProxyEngineOptions options, Func<CancellationToken, ValueTask<Stream>> dial, CancellationToken limit = default)
    {
        var http = context.Http;
        using var either = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted, limit);
        var token = http.Request.Headers.Upgrade.ToString();
        using var request = new HttpRequestMessage(HttpMethod.Parse(http.Request.Method), (Uri?)null)
        {
            Version = HttpVersion.Version11,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        try
        {
            await context.TransformRequestAsync(http, request, prefix, http.RequestAborted).ConfigureAwait(false);
            request.Headers.TryAddWithoutValidation("Connection", "Upgrade");
            request.Headers.TryAddWithoutValidation("Upgrade", token);

            // The connection stays ours: .NET's client would close it at the end of what it reads.
            await using var below = await dial(either.Token).ConfigureAwait(false);
            using var invoker = SocketsInvoker.Invoker(options, options.LocalIdleTimeout, h => h.ConnectCallback = (_, _) =>
                new(Far(below, below)));
            using var response = await invoker.SendAsync(request, either.Token).WaitAsync(either.Token).ConfigureAwait(false);
            http.Response.StatusCode = (int)response.StatusCode;
            if (!await context.TransformResponseAsync(http, response, http.RequestAborted).ConfigureAwait(false))
            {
                return ForwarderError.None;
            }

            await using var upstream = await response.Content.ReadAsStreamAsync(http.RequestAborted).ConfigureAwait(false);
            if (response.StatusCode != HttpStatusCode.SwitchingProtocols)
            {
                await Far(upstream, below).CopyToAsync(http.Response.Body, http.RequestAborted).ConfigureAwait(false);
                return ForwarderError.None;
            }

            http.Response.Headers.Upgrade = token;
            var carrier = http.Features.GetRequiredFeature<StreamConnection>();
            carrier.BeginRequest(grace: TimeSpan.MaxValue);
            await using var client = await http.Features.Get<IHttpUpgradeFeature>()!.UpgradeAsync().ConfigureAwait(false);
            var near = new UpgradedStream(client, client, carrier.Stream, () => carrier.Written);
            await TcpRelay.BetweenAsync(near, Far(upstream, below), null, http.RequestAborted).ConfigureAwait(false);
            return ForwarderError.None;
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException)
        {
            http.Features.Set<IForwarderErrorFeature>(new Failure(e));
            return e is OperationCanceledException ? ForwarderError.RequestCanceled : ForwarderError.Request;
        }
    }

    private static UpgradedStream Far(Stream input, Stream below) => new(input, below, below, static () => Task.CompletedTask);

    private sealed record Failure(Exception Exception) : IForwarderErrorFeature
    {
        public ForwarderError Error => ForwarderError.Request;
    }
}
