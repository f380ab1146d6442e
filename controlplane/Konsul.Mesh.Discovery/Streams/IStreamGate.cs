namespace Konsul.Mesh.Discovery.Streams;

/// <summary>Admits discovery streams and learns of their end. Thread-safe.</summary>
public interface IStreamGate
{
    /// <param name="honorsPushback">Whether the proxy waits as long as a refusal says.</param>
    /// <exception cref="Grpc.Core.RpcException">The stream is refused.</exception>
    void Enter(string node, string proxyId, bool honorsPushback);

    void Leave(string node, string proxyId);
}
