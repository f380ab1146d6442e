using System.Collections.Concurrent;
using Konsul.Mesh.Model.Chains;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>The connect callback of one of the app's handlers, which remembers the names that it has dialed outside the mesh.</summary>
internal sealed class AttachedHandler
{
    private const int MaxDirectHosts = 1024;

    private readonly SocketsHttpHandler _handler;
    private readonly MeshConnector _connector;
    private readonly Func<SocketsHttpConnectionContext, CancellationToken, ValueTask<Stream>>? _own;
    private readonly ConcurrentDictionary<string, bool> _directHosts = new(StringComparer.Ordinal);

    /// <summary>Inserted at the first HTTP/2 connection, because the handler builds its stages only when it sends.</summary>
    private readonly Lazy<UnframedStage?> _unframed;
    private volatile bool _hasDirectHosts;

    private AttachedHandler(SocketsHttpHandler handler, MeshConnector connector)
    {
        _handler = handler;
        _connector = connector;
        _own = handler.ConnectCallback;
        _unframed = new(() => UnframedStage.TryInsertInto(handler));
    }

    /// <exception cref="InvalidOperationException">The handler is not attached yet, and has sent a request.</exception>
    public static AttachedHandler Of(SocketsHttpHandler handler, MeshConnector connector)
    {
        if (handler.ConnectCallback?.Target is AttachedHandler existing)
        {
            return existing;
        }

        var attached = new AttachedHandler(handler, connector);
        handler.ConnectCallback = attached.ConnectAsync;
        if (handler.UseProxy)
        {
            var proxy = handler.Proxy ?? HttpClient.DefaultProxy;
            var credentials = proxy.Credentials ?? (handler.Proxy is null ? handler.DefaultProxyCredentials : null);
            handler.Proxy = new MeshBypass(proxy, connector.IsService) { Credentials = credentials };
        }

        return attached;
    }

    /// <summary>Whether the target has become a service since it was dialed, so that the pool may hold plaintext connections.</summary>
    public bool MayBypassMesh(Uri target) =>
        _hasDirectHosts && _directHosts.ContainsKey(ServiceHosts.Of(target)) && _connector.IsService(target);

    /// <summary>A handler with the same settings and cookies, and an empty pool.</summary>
    public SocketsHttpHandler CreateCopy() => new()
    {
        ConnectCallback = ConnectAsync,
        ActivityHeadersPropagator = _handler.ActivityHeadersPropagator,
        AllowAutoRedirect = _handler.AllowAutoRedirect,
        AutomaticDecompression = _handler.AutomaticDecompression,
        ConnectTimeout = _handler.ConnectTimeout,
        CookieContainer = _handler.CookieContainer,
        Credentials = _handler.Credentials,
        DefaultProxyCredentials = _handler.DefaultProxyCredentials,
        EnableMultipleHttp2Connections = _handler.EnableMultipleHttp2Connections,
        Expect100ContinueTimeout = _handler.Expect100ContinueTimeout,
        InitialHttp2StreamWindowSize = _handler.InitialHttp2StreamWindowSize,
        KeepAlivePingDelay = _handler.KeepAlivePingDelay,
        KeepAlivePingPolicy = _handler.KeepAlivePingPolicy,
        KeepAlivePingTimeout = _handler.KeepAlivePingTimeout,
        MaxAutomaticRedirections = _handler.MaxAutomaticRedirections,
        MaxConnectionsPerServer = _handler.MaxConnectionsPerServer,
        MaxResponseDrainSize = _handler.MaxResponseDrainSize,
        MaxResponseHeadersLength = _handler.MaxResponseHeadersLength,
        MeterFactory = _handler.MeterFactory,
        PlaintextStreamFilter = _handler.PlaintextStreamFilter,
        PooledConnectionIdleTimeout = _handler.PooledConnectionIdleTimeout,
        PooledConnectionLifetime = _handler.PooledConnectionLifetime,
        PreAuthenticate = _handler.PreAuthenticate,
        Proxy = _handler.Proxy,
        RequestHeaderEncodingSelector = _handler.RequestHeaderEncodingSelector,
        ResponseDrainTimeout = _handler.ResponseDrainTimeout,
        ResponseHeaderEncodingSelector = _handler.ResponseHeaderEncodingSelector,
        SslOptions = _handler.SslOptions,
        UseCookies = _handler.UseCookies,
        UseProxy = _handler.UseProxy,
    };

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellation)
    {
        var isHttp2 = context.InitialRequestMessage.Version.Major == 2;
        var unframed = isHttp2 ? _unframed.Value?.SendersFor(context) : null;
        var (stream, isMeshed) = await _connector.ConnectAsync(context, _own, unframed, cancellation).ConfigureAwait(false);
        var host = HostName.Of(context.DnsEndPoint.Host);
        if (!isMeshed && ServiceHosts.MayNameService(host) && _directHosts.Count < MaxDirectHosts)
        {
            _directHosts[host] = true;
            _hasDirectHosts = true;
        }

        return stream;
    }
}
