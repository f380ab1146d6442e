using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Jwt;
using Konsul.Mesh.Proxy.Core.Tracing;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>
/// Applies policy to fast path requests and selects their upstream. Shared by connections; per-request state is in
/// <see cref="FastPathProgress"/>.
/// </summary>
internal abstract class FastPathUpstream(TokenProviders tokens, Tracer? tracer)
{
    public TokenProviders Tokens => tokens;

    /// <summary>Null while tracing is off.</summary>
    public Tracer? Tracer => tracer;

    /// <summary>
    /// Edits and ends the request's head, and sets <see cref="FastPathProgress.Exchange"/> to an <see cref="IUpstreamExchange"/>. Without
    /// one, the request falls back for <see cref="FastPathProgress.Reason"/>.
    /// </summary>
    public abstract ValueTask BeginAsync(FastPathRequestView request, FastPathProgress progress, CancellationToken aborted);

    /// <summary>Records the head of a response.</summary>
    /// <returns>False, without recording it, when it may be retried.</returns>
    public virtual bool Accepts(FastPathProgress progress, in PlainResponse response) => true;

    /// <summary>The request has ended or falls back.</summary>
    public virtual void End(FastPathProgress progress)
    {
    }
}
