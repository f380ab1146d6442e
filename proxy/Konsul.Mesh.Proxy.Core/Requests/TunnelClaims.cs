using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Requests;

/// <summary>
/// What the stages of an upgraded request have left to its tunnel. The stages return at the 101, but the tunnel counts as a request in
/// progress until it ends. So a stage that would release a count passes it on here instead.
/// </summary>
internal sealed class TunnelClaims
{
    private IDisposable? _call;
    private CircuitBreaker? _circuit;
    private EndpointState? _endpoint;
    private PeerLink? _link;

    /// <summary>Attempts after the first.</summary>
    public int Retries { get; set; }

    /// <summary>The tunnel's part of its peer's share of the memory; null if it has none.</summary>
    public IDisposable? MemoryShare { get; init; }

    public bool HasCircuit => _circuit is not null;

    /// <summary>Takes over the request's place among its client's <see cref="OpenCalls"/>.</summary>
    public void KeepCall(IDisposable call) => _call = call;

    /// <summary>Takes over one request and one connection of the circuit breaker.</summary>
    public void KeepCircuit(CircuitBreaker circuit) => _circuit = circuit;

    /// <summary>Takes over the endpoint's pending request, and the reference to its link.</summary>
    public void KeepAttempt(EndpointState endpoint, PeerLink link) => (_endpoint, _link) = (endpoint, link);

    /// <summary>Called once, when the tunnel has ended.</summary>
    public void Release()
    {
        _endpoint?.EndRequest();
        _link?.Release();
        _circuit?.EndRequest();
        _circuit?.EndConnection();
        MemoryShare?.Dispose();
        _call?.Dispose();
    }
}
