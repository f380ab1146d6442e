using System.Net;

namespace Konsul.Mesh.AspNetCore.Outbound;

internal static class HttpProxies
{
    /// <summary>What a handler connects to for a target: its HTTP proxy, or the target itself.</summary>
    public static Uri FirstHopTo(Uri target, HttpMessageHandler handler)
    {
        try
        {
            var proxy = ProxyOf(handler);
            return proxy is null || proxy.IsBypassed(target) ? target : proxy.GetProxy(target) ?? target;
        }
        catch (Exception)
        {
            // .NET also connects directly if a proxy throws.
            return target;
        }
    }

    private static IWebProxy? ProxyOf(HttpMessageHandler handler) => handler switch
    {
        SocketsHttpHandler { UseProxy: true } sockets => sockets.Proxy ?? HttpClient.DefaultProxy,
        HttpClientHandler { UseProxy: true } classic => classic.Proxy ?? HttpClient.DefaultProxy,
        _ => null,
    };
}
