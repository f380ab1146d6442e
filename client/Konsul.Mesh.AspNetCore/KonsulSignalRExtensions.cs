using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.WebSockets;
using Konsul.Mesh.AspNetCore.Outbound;
using Microsoft.AspNetCore.Http.Connections.Client;

namespace Konsul.Mesh.AspNetCore;

/// <summary>Connects SignalR's .NET client to the mesh. Only an app that uses this class needs that client's package.</summary>
public static class KonsulSignalRExtensions
{
    /// <summary>Leads the negotiation and every transport of a hub connection through the mesh. Call it after your own settings.</summary>
    /// <remarks>A <c>WebSocketFactory</c> of your own stays, and needs a handler from <see cref="IKonsulMesh.CreateHandler"/>.</remarks>
    /// <param name="options">Those that <c>WithUrl</c> passes to its callback.</param>
    /// <param name="mesh">From dependency injection.</param>
    public static HttpConnectionOptions UseKonsulMesh(this HttpConnectionOptions options, IKonsulMesh mesh)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(mesh);
        var own = options.HttpMessageHandlerFactory;
        options.HttpMessageHandlerFactory = handler => HandlerChain.WrapLast(own?.Invoke(handler) ?? handler, Wrap);
        options.WebSocketFactory ??= (context, cancellation) => ConnectAsync(context, mesh, cancellation);
        return options;

        // The public method takes no HttpClientHandler, which is what SignalR creates. A test's own IKonsulMesh has no mesh to reach.
        HttpMessageHandler Wrap(HttpMessageHandler last)
        {
            if (!HandlerCopy.IsPossible(last))
            {
                throw new InvalidOperationException("To reach the mesh, HttpMessageHandlerFactory must end in a SocketsHttpHandler.");
            }

            return mesh is KonsulMesh real ? real.Wrap(last) : mesh.CreateHandler(last as SocketsHttpHandler);
        }
    }

    /// <summary>SignalR's own WebSocket does not use the handler, so this one repeats what that sends.</summary>
    private static async ValueTask<WebSocket> ConnectAsync(
        WebSocketConnectionContext context, IKonsulMesh mesh, CancellationToken cancellation)
    {
        var options = context.Options;
        var socket = new ClientWebSocket();
        try
        {
            socket.Options.SetRequestHeader("X-Requested-With", "XMLHttpRequest");
            foreach (var (name, value) in options.Headers)
            {
                socket.Options.SetRequestHeader(name, value);
            }

            if (options.AccessTokenProvider is { } provider && await provider().ConfigureAwait(false) is { Length: > 0 } token)
            {
                socket.Options.SetRequestHeader("Authorization", $"Bearer {token}");
            }

            using var invoker = new HttpMessageInvoker(mesh.CreateHandler(CreateHandler(options, socket.Options)));
            await socket.ConnectAsync(context.Uri, invoker, cancellation).ConfigureAwait(false);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>A WebSocket that is given a handler refuses the settings of a connection, so they move to that handler.</summary>
    [SuppressMessage("ApiDesign", "RS0030", Justification = "The certificates are the app's.")]
    private static SocketsHttpHandler CreateHandler(HttpConnectionOptions options, ClientWebSocketOptions socket)
    {
        var defaultProxy = socket.Proxy;
        socket.Cookies = options.Cookies;
        socket.Credentials = options.Credentials;
        socket.Proxy = options.Proxy ?? defaultProxy;
        socket.UseDefaultCredentials = options.UseDefaultCredentials ?? false;
        socket.ClientCertificates.AddRange(options.ClientCertificates ?? []);
        options.WebSocketConfiguration?.Invoke(socket);

        var handler = new SocketsHttpHandler
        {
            CookieContainer = socket.Cookies ?? new CookieContainer(),
            Credentials = socket.UseDefaultCredentials ? CredentialCache.DefaultCredentials : socket.Credentials,
            UseProxy = socket.Proxy is not null,
            Proxy = socket.Proxy == defaultProxy ? null : socket.Proxy,
            SslOptions =
            {
                ClientCertificates = socket.ClientCertificates,
                RemoteCertificateValidationCallback = socket.RemoteCertificateValidationCallback,
            },
        };
        socket.Cookies = null;
        socket.Credentials = null;
        socket.Proxy = defaultProxy;
        socket.UseDefaultCredentials = false;
        socket.ClientCertificates = [];
        socket.RemoteCertificateValidationCallback = null;
        return handler;
    }
}
