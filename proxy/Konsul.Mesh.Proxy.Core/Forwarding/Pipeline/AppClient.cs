namespace Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;

/// <summary>A pool of connections to the local app. YARP sends through the invoker, and the fast path uses the pool itself.</summary>
internal sealed class AppClient(HttpMessageHandler pool) : HttpMessageInvoker(pool)
{
    public HttpMessageHandler Pool { get; } = pool;
}
