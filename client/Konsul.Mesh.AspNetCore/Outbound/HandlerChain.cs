namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>Finds the handler that opens the connections, below any number of delegating ones.</summary>
internal static class HandlerChain
{
    public static HttpMessageHandler LastOf(HttpMessageHandler handler) =>
        handler is DelegatingHandler { InnerHandler: { } inner } ? LastOf(inner) : handler;

    /// <summary>Whether a chain already leads through the mesh.</summary>
    public static bool IsMeshed(HttpMessageHandler handler) =>
        handler is MeshRequestHandler || (handler is DelegatingHandler { InnerHandler: { } inner } && IsMeshed(inner));

    /// <summary>Replaces the last handler of an unused chain.</summary>
    /// <returns>The new chain; null if its last handler is of a kind that cannot reach the mesh.</returns>
    public static HttpMessageHandler? TryWrapLast(HttpMessageHandler handler, Func<SocketsHttpHandler, HttpMessageHandler> wrap)
    {
        switch (handler)
        {
            case SocketsHttpHandler sockets:
                return wrap(sockets);
            case HttpClientHandler classic when ClassicHandler.TryConvert(classic) is { } converted:
                return wrap(converted);
            case DelegatingHandler { InnerHandler: { } inner } outer when TryWrapLast(inner, wrap) is { } wrapped:
                if (wrapped != inner)
                {
                    outer.InnerHandler = wrapped;
                }

                return outer;
            default:
                return null;
        }
    }
}
