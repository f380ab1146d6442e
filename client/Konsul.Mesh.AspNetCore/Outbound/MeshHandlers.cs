using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>Attaches the handlers of HTTP clients to the mesh, and guards those that must stay out of it.</summary>
/// <param name="log">Lazy, because a logger provider may itself need an HTTP client.</param>
internal sealed class MeshHandlers(MeshRoutes routes, MeshConnector connector, Lazy<ILogger> log)
{
    private readonly ConcurrentDictionary<string, bool> _warnedOf = new(StringComparer.Ordinal);

    public MeshRoutes Routes => routes;

    /// <param name="client">Begins the message about a call that the client cannot make.</param>
    /// <returns>The handler to put directly above the app's own.</returns>
    public RoutingHandler CreateAbove(HttpMessageHandler own, string client)
    {
        if (!HandlerCopy.IsPossible(own))
        {
            return Guard(own, client, $"its primary handler is a {own.GetType().Name}. Use a SocketsHttpHandler");
        }

        if (ConnectCallbacks.MustRun(own))
        {
            const string Reason = "it has a ConnectCallback. If the mesh's calls may skip that, call WithKonsulMesh() on its handler";
            return Guard(own, client, Reason);
        }

        return new MeshRouter(own, routes, connector);
    }

    /// <summary>For a handler that the app has asked to lead into the mesh.</summary>
    /// <param name="own">See <see cref="HandlerCopy.IsPossible"/>.</param>
    public HttpMessageHandler Wrap(HttpMessageHandler own) => new MeshRouter(own, routes, connector) { InnerHandler = own };

    /// <inheritdoc cref="CreateAbove" path="/param"/>
    /// <returns>The chain to use in place of the given one.</returns>
    public HttpMessageHandler Attach(HttpMessageHandler chain, string client)
    {
        if (HandlerChain.Contains<RoutingHandler>(chain))
        {
            return chain;
        }

        try
        {
            return HandlerChain.WrapLast(chain, own => Stack(CreateAbove(own, client), own));
        }
        catch (InvalidOperationException)
        {
            const string Reason = "its handler was in use before. Create that with IKonsulMesh.CreateHandler";
            return Stack(Guard(HandlerChain.LastOf(chain), client, Reason), chain);
        }
    }

    private static RoutingHandler Stack(RoutingHandler above, HttpMessageHandler below)
    {
        above.InnerHandler = below;
        return above;
    }

    private EgressGuard Guard(HttpMessageHandler own, string client, string reason) => new(own, routes, host =>
    {
        if (_warnedOf.TryAdd(client, true))
        {
            log.Value.LogWarning("{Client} cannot call {Host} in the mesh, because {Reason}.", client, host, reason);
        }

        return $"{client} cannot call {host} in the mesh, because {reason}.";
    });
}
