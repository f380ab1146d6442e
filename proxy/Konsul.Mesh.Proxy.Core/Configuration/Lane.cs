namespace Konsul.Mesh.Proxy.Core.Configuration;

/// <summary>
/// The ways of an HTTP request through a proxy (docs/internals/data-paths.md). They differ in cost and in nothing that app or client may
/// rely on; a request that turns out to need more goes on in a slower one from where it is.
/// </summary>
public enum Lane
{
    /// <summary>The proxy answers itself, and nobody else is asked.</summary>
    Reject,

    /// <summary>The general path, through YARP's forwarder: carries everything.</summary>
    Pipeline,

    /// <summary>The fast path: copies bytes between the hops.</summary>
    Fast,
}
