namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>Hands a request that the fast path could not finish over to Kestrel.</summary>
internal interface IFastPathHandoff
{
    /// <summary>Called whenever Kestrel begins a request on the connection.</summary>
    /// <returns>The work already done for the request; null if there is none.</returns>
    FastPathProgress? TakeProgress();
}
