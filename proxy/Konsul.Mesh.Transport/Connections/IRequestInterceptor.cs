using System.Buffers;

namespace Konsul.Mesh.Transport.Connections;

/// <summary>
/// Is shown what a client sends between two requests before the HTTP engine is, and may answer it in the engine's place. The engine waits for its next
/// request meanwhile, and gets whatever the taker does not want.
/// </summary>
public interface IRequestInterceptor
{
    /// <summary>Called on the thread that received, never while the taker has something.</summary>
    /// <param name="bytes">All that is unread, valid until it is answered or given back.</param>
    InterceptResult Intercept(ReadOnlySequence<byte> bytes);
}
