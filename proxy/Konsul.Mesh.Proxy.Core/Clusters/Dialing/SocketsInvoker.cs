using System.Text;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Transport.Sockets;
using Konsul.Mesh.Transport.Streams;

namespace Konsul.Mesh.Proxy.Core.Clusters.Dialing;

/// <summary>Creates a <see cref="SocketsHttpHandler"/> configured for proxying. Used for external services.</summary>
internal static class SocketsInvoker
{
    public static HttpMessageInvoker Create(ProxyEngineOptions options, Func<CancellationToken, ValueTask<Stream>> connect)
    {
        var handler = new SocketsHttpHandler
        {
            ActivityHeadersPropagator = null,
            AllowAutoRedirect = false,
            AutomaticDecompression = System.Net.DecompressionMethods.None,
            ConnectCallback = async (_, cancellation) =>
            {
                // The handler takes an idle connection for open unless a read completes synchronously.
                var stream = await connect(cancellation);
                (((stream as TlsStream)?.Transport ?? stream) as LoopStream)?.DisableReadBatching();
                return stream;
            },
            ConnectTimeout = Timeout.InfiniteTimeSpan,
            MaxResponseHeadersLength = Math.Max(1, options.MaxResponseHeadBytes / 1024), // kilobytes
            PooledConnectionIdleTimeout = options.PeerIdleTimeout,
            PooledConnectionLifetime = options.ExternalConnectionLifetime,
            RequestHeaderEncodingSelector = static (_, _) => Encoding.Latin1,
            ResponseDrainTimeout = TimeSpan.Zero,
            ResponseHeaderEncodingSelector = static (_, _) => Encoding.Latin1,
            UseCookies = false,
            UseProxy = false,
        };
        return new HttpMessageInvoker(handler, disposeHandler: true);
    }
}
