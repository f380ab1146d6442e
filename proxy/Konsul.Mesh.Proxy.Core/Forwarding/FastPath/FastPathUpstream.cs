using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>
/// Selects the upstream connection for fast path requests. Shared by connections; per-request state is in <see cref="FastPathProgress"/>.
/// </summary>
internal abstract class FastPathUpstream
{
    /// <summary>Fields that the next hop gets besides, each with its line end.</summary>
    public virtual ReadOnlySpan<byte> ExtraFields => default;

    /// <summary>
    /// Decides about a request and finds a connection for it. Without a <see cref="FastPathProgress.Exchange"/> it is Kestrel's then.
    /// </summary>
    /// <param name="request">What has come.</param>
    /// <param name="begun">Gets what was done.</param>
    /// <param name="cancellation">The client has gone.</param>
    public abstract ValueTask BeginAsync(PlainRequestView request, FastPathProgress begun, CancellationToken cancellation);

    /// <summary>The head of a plain response has come.</summary>
    /// <returns>False when it is not simply passed on; nothing has happened then.</returns>
    public virtual bool Accepts(FastPathProgress begun, int status) => true;

    /// <summary>A request that has an exchange is over, or the engine's from here on.</summary>
    public virtual void End(FastPathProgress begun)
    {
    }
}
