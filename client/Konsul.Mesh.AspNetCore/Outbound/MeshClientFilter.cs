using System.Collections.Concurrent;
using Microsoft.Extensions.Http;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>Attaches every client of <c>IHttpClientFactory</c> to the mesh, after the app has configured it.</summary>
internal sealed class MeshClientFilter(MeshConnector connector, IEnumerable<UnmeshedClient> unmeshed, ILogger<MeshClientFilter> log)
    : IHttpMessageHandlerBuilderFilter
{
    private readonly ConcurrentDictionary<Type, bool> _warnedOf = new();

    public Action<HttpMessageHandlerBuilder> Configure(Action<HttpMessageHandlerBuilder> next) => builder =>
    {
        next(builder);
        if (unmeshed.Any(client => client.Name == builder.Name))
        {
            return;
        }

        builder.PrimaryHandler = Attach(builder.PrimaryHandler, builder.Name);
        builder.AdditionalHandlers.Insert(0, new AttemptCounter());
        builder.AdditionalHandlers.Add(new MeshRequestHandler(connector));
    };

    private HttpMessageHandler Attach(HttpMessageHandler handler, string? client)
    {
        switch (handler)
        {
            case SocketsHttpHandler sockets:
                connector.Attach(sockets);
                return sockets;
            case DelegatingHandler { InnerHandler: { } inner } outer:
                var attached = Attach(inner, client);
                if (attached != inner)
                {
                    outer.InnerHandler = attached;
                }

                return outer;
            case HttpClientHandler classic when ClassicHandler.TryConvert(classic) is { } converted:
                connector.Attach(converted);
                return converted;
            default:
                WarnOnce(handler.GetType(), client);
                return handler;
        }
    }

    private void WarnOnce(Type handler, string? client)
    {
        if (_warnedOf.TryAdd(handler, true))
        {
            log.LogWarning(
                "The HTTP client \"{Client}\" cannot reach the mesh, because its primary handler is a {Handler}. Use a SocketsHttpHandler, "
                + "or call WithoutKonsulMesh.",
                client, handler.Name);
        }
    }
}
