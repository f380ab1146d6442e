namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>Finds the handler that opens the connections, below any number of delegating ones.</summary>
internal static class HandlerChain
{
    public static HttpMessageHandler LastOf(HttpMessageHandler handler) =>
        handler is DelegatingHandler { InnerHandler: { } inner } ? LastOf(inner) : handler;

    /// <summary>Whether a chain already leads through the mesh.</summary>
    public static bool IsMeshed(HttpMessageHandler handler) =>
        handler is MeshRouter || (handler is DelegatingHandler { InnerHandler: { } inner } && IsMeshed(inner));

    /// <summary>Puts a handler above the last one of a chain.</summary>
    /// <returns>The new chain; null if its last handler is of a kind that cannot reach the mesh.</returns>
    /// <exception cref="InvalidOperationException">A delegating handler of the chain has sent a request.</exception>
    public static HttpMessageHandler? TryWrapLast(HttpMessageHandler handler, Func<HttpMessageHandler, HttpMessageHandler> wrap)
    {
        if (handler is not DelegatingHandler { InnerHandler: { } inner } outer)
        {
            return HandlerCopy.IsPossible(handler) ? wrap(handler) : null;
        }

        if (TryWrapLast(inner, wrap) is not { } wrapped)
        {
            return null;
        }

        if (wrapped != inner)
        {
            outer.InnerHandler = wrapped;
        }

        return outer;
    }
}
