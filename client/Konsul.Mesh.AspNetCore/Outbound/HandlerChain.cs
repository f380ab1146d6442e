namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>Finds the handler that opens the connections, below any number of delegating ones.</summary>
internal static class HandlerChain
{
    public static HttpMessageHandler LastOf(HttpMessageHandler handler) =>
        handler is DelegatingHandler { InnerHandler: { } inner } ? LastOf(inner) : handler;

    public static bool Contains<T>(HttpMessageHandler handler)
        where T : HttpMessageHandler =>
        handler is T || (handler is DelegatingHandler { InnerHandler: { } inner } && Contains<T>(inner));

    /// <summary>Puts a handler above the last one of a chain.</summary>
    /// <returns>The new chain.</returns>
    /// <exception cref="InvalidOperationException">A delegating handler of the chain has sent a request.</exception>
    public static HttpMessageHandler WrapLast(HttpMessageHandler handler, Func<HttpMessageHandler, HttpMessageHandler> wrap)
    {
        if (handler is not DelegatingHandler { InnerHandler: { } inner } outer)
        {
            return wrap(handler);
        }

        var wrapped = WrapLast(inner, wrap);
        if (wrapped != inner)
        {
            outer.InnerHandler = wrapped;
        }

        return outer;
    }
}
