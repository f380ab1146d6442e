namespace Konsul.Mesh.Proxy.Core.Resilience.Queueing;

/// <summary>How a call's wait ended.</summary>
internal enum Admission
{
    Admitted,
    Refused,

    /// <summary>Its client left, although the instance was not flooded.</summary>
    Canceled,
}
