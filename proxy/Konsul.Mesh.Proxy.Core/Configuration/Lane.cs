namespace Konsul.Mesh.Proxy.Core.Configuration;

/// <summary>
/// The data paths of an HTTP request (docs/internals/data-paths.md). They differ only in cost, not in behavior that apps or clients may
/// rely on. The path is chosen from the request's head, before any policy runs.
/// </summary>
public enum Lane
{
    /// <summary>The proxy sends a local reply without contacting an upstream.</summary>
    Reject,

    /// <summary>The general path, through YARP's forwarder: carries everything.</summary>
    Pipeline,

    /// <summary>The fast path: copies bytes between the hops.</summary>
    Fast,
}
