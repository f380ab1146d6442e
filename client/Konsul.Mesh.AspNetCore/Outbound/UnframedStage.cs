using System.Collections.Concurrent;
using System.Net;
using Konsul.Mesh.AspNetCore.Runtime;
using Konsul.Mesh.Proxy.Core.Requests;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>
/// Hands a handler's gRPC calls to the engine as messages, which saves framing them as HTTP/2 in memory. It does so only for an origin to
/// which the handler has an open connection into the engine, so the first call takes the ordinary way and decides where the origin leads.
/// </summary>
internal sealed class UnframedStage(SocketsHttpHandler handler) : DelegatingHandler
{
    private const int MaxOrigins = 1024;

    /// <summary>The default of <see cref="SocketsHttpHandler.MaxResponseHeadersLength"/>, which is also the engine's limit.</summary>
    private const int HeadKibibytes = 64;

    private readonly ConcurrentDictionary<(string Scheme, string Host, int Port), UnframedSenders> _origins = new();
    private readonly CookieContainer? _cookies = handler.UseCookies ? handler.CookieContainer : null;

    /// <param name="handler">Has begun to send a request, so its settings are final.</param>
    /// <returns>Null if the handler has a setting that only its connections apply, or the runtime has no place for the stage.</returns>
    public static UnframedStage? TryInsertInto(SocketsHttpHandler handler)
    {
        var needsConnections = handler.Credentials is not null || handler.PlaintextStreamFilter is not null
            || handler.RequestHeaderEncodingSelector is not null || handler.ResponseHeaderEncodingSelector is not null
            || handler.MaxResponseHeadersLength < HeadKibibytes;
        if (needsConnections)
        {
            return null;
        }

        var stage = new UnframedStage(handler);
        return HandlerStages.TryInsert(handler, stage) ? stage : null;
    }

    /// <summary>Where the engine lists a new connection.</summary>
    /// <returns>Null if the connection leads to a proxy.</returns>
    public UnframedSenders? SendersFor(SocketsHttpConnectionContext context)
    {
        var origin = OriginOf(context.InitialRequestMessage);
        if (origin.Host != context.DnsEndPoint.Host || origin.Port != context.DnsEndPoint.Port)
        {
            return null;
        }

        if (_origins.Count >= MaxOrigins)
        {
            _origins.Clear();
        }

        return _origins.GetOrAdd(origin, _ => new UnframedSenders());
    }

    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var mayHaveCookies = _cookies is { Count: > 0 };
        if (mayHaveCookies || !_origins.TryGetValue(OriginOf(request), out var senders)
            || senders.TrySendAsync(request, cancellationToken) is not { } sending)
        {
            return base.SendAsync(request, cancellationToken);
        }

        return _cookies is null ? sending : StoreCookiesAsync(sending, request.RequestUri!, _cookies);
    }

    private static (string Scheme, string Host, int Port) OriginOf(HttpRequestMessage request)
    {
        var target = request.RequestUri!;
        return (target.Scheme, target.IdnHost, target.Port);
    }

    private static async Task<HttpResponseMessage> StoreCookiesAsync(Task<HttpResponseMessage> sending, Uri target, CookieContainer cookies)
    {
        var response = await sending.ConfigureAwait(false);
        response.Headers.NonValidated.TryGetValues("Set-Cookie", out var values);
        foreach (var value in values)
        {
            try
            {
                cookies.SetCookies(target, value);
            }
            catch (CookieException)
            {
                // The handler's connections ignore an invalid cookie too.
            }
        }

        return response;
    }
}
