using System.Buffers;

namespace Konsul.Mesh.Transport.Connections;

/// <summary>
/// Sees the bytes of each new request before Kestrel does and may serve the request itself. Kestrel receives whatever the interceptor
/// declines.
/// </summary>
public interface IRequestInterceptor
{
    /// <summary>Called on the thread that received, never while the interceptor has something.</summary>
    /// <param name="bytes">All that is unread, valid until it is answered or given back.</param>
    InterceptResult Intercept(ReadOnlySequence<byte> bytes);
}
