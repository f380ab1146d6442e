namespace Konsul.Mesh.Proxy.Core.Traffic;

/// <summary>How a request or TCP connection counts in a traffic report.</summary>
internal enum CallResult
{
    Success,
    Error,
    Denied,

    /// <summary>Allowed, and not over yet.</summary>
    Open,
}
