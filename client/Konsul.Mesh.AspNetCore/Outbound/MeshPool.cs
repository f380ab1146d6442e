using System.Net.Security;
using System.Runtime.CompilerServices;
using Konsul.Mesh.AspNetCore.Runtime;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>The connections of one of the app's clients into the mesh. It never opens a socket.</summary>
internal sealed class MeshPool : IDisposable
{
    private readonly SocketsHttpHandler _handler;
    private readonly MeshConnector _connector;

    /// <summary>For the app's own TLS to a Destination or a service, whose certificate callback is given the request.</summary>
    private readonly ConditionalWeakTable<Stream, HttpRequestMessage> _openedFor = [];

    /// <param name="own">Supplies the settings. See <see cref="HandlerCopy.IsPossible"/>.</param>
    public MeshPool(HttpMessageHandler own, MeshRoutes routes, MeshConnector connector)
    {
        _connector = connector;
        _handler = HandlerCopy.Of(own, RequestOf);
        _handler.ConnectCallback = ConnectAsync;
        if (_handler.UseProxy)
        {
            var proxy = _handler.Proxy ?? HttpClient.DefaultProxy;
            var credentials = proxy.Credentials ?? (_handler.Proxy is null ? _handler.DefaultProxyCredentials : null);
            _handler.Proxy = new MeshBypass(proxy, routes.IsService) { Credentials = credentials };
        }

        Client = new HttpMessageInvoker(_handler, disposeHandler: false);
    }

    public HttpMessageInvoker Client { get; }

    public TimeSpan ConnectTimeout => _handler.ConnectTimeout;

    /// <inheritdoc cref="HttpProxies.FirstHopTo"/>
    public Uri FirstHopTo(Uri target) => HttpProxies.FirstHopTo(target, _handler);

    public void Dispose()
    {
        Client.Dispose();
        _handler.Dispose();
    }

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellation)
    {
        var request = context.InitialRequestMessage;
        var stream = await _connector.ConnectAsync(context, cancellation).ConfigureAwait(false);
        if (stream is not SslStream && request.RequestUri is { Scheme: "https" or "wss" })
        {
            _openedFor.Add(stream, request);
        }

        return stream;
    }

    private HttpRequestMessage? RequestOf(SslStream tls) =>
        _openedFor.TryGetValue(HiddenMembers.TransportOf(tls), out var request) ? request : null;
}
