using System.Text;
using Konsul.Mesh.Proxy.Core.Configuration;

namespace Konsul.Mesh.Proxy.Core.Clusters.Dialing;

/// <summary>Creates a <see cref="SocketsHttpHandler"/> configured for proxying. Used for external services.</summary>
internal static class SocketsInvoker
{
    public static HttpMessageInvoker Invoker(ProxyEngineOptions options, TimeSpan idleTimeout, Action<SocketsHttpHandler> configure)
    {
        var handler = new SocketsHttpHandler
        {
            ActivityHeadersPropagator = null,
            AllowAutoRedirect = false,
            AutomaticDecompression = System.Net.DecompressionMethods.None,
            ConnectTimeout = Timeout.InfiniteTimeSpan,
            MaxResponseHeadersLength = Math.Max(1, options.MaxResponseHeadBytes / 1024), // kilobytes
            PooledConnectionIdleTimeout = idleTimeout,
            PooledConnectionLifetime = Timeout.InfiniteTimeSpan,
            RequestHeaderEncodingSelector = static (_, _) => Encoding.Latin1,
            ResponseDrainTimeout = TimeSpan.Zero,
            ResponseHeaderEncodingSelector = static (_, _) => Encoding.Latin1,
            UseCookies = false,
            UseProxy = false,
        };
        configure(handler);
        return new HttpMessageInvoker(handler, disposeHandler: true);
    }
}
