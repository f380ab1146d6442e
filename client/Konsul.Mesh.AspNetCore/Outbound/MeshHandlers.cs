using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>Attaches the handlers of HTTP clients to the mesh, and warns of those that cannot be.</summary>
internal sealed class MeshHandlers(MeshRoutes routes, MeshConnector connector, ILogger<MeshHandlers> log)
{
    private readonly ConcurrentDictionary<string, bool> _warnedOf = new(StringComparer.Ordinal);

    public MeshRoutes Routes => routes;

    /// <param name="own">See <see cref="HandlerCopy.IsPossible"/>.</param>
    /// <returns>The handler to put directly above it.</returns>
    public MeshRouter CreateAbove(HttpMessageHandler own) => new(own, routes, connector);

    /// <inheritdoc cref="CreateAbove" path="/param"/>
    public HttpMessageHandler Wrap(HttpMessageHandler own)
    {
        var above = CreateAbove(own);
        above.InnerHandler = own;
        return above;
    }

    /// <param name="client">Begins the warning.</param>
    /// <param name="remedy">Ends it.</param>
    /// <returns>The chain to use in place of the given one.</returns>
    public HttpMessageHandler Attach(HttpMessageHandler chain, string client, string remedy = "Use a SocketsHttpHandler")
    {
        if (HandlerChain.IsMeshed(chain))
        {
            return chain;
        }

        try
        {
            if (HandlerChain.TryWrapLast(chain, Wrap) is { } attached)
            {
                return attached;
            }

            WarnOnce(client, $"its primary handler is a {HandlerChain.LastOf(chain).GetType().Name}. {remedy}");
        }
        catch (InvalidOperationException)
        {
            WarnOnce(client, "its handler was in use before. Create that with IKonsulMesh.CreateHandler");
        }

        return chain;
    }

    private void WarnOnce(string client, string reason)
    {
        if (_warnedOf.TryAdd(reason, true))
        {
            log.LogWarning("{Client} cannot reach the mesh, because {Reason}.", client, reason);
        }
    }
}
