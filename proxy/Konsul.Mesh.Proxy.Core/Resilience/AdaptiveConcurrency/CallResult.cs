namespace Konsul.Mesh.Proxy.Core.Resilience.AdaptiveConcurrency;

/// <summary>What the end of a call's wait for its response headers says about the service's load.</summary>
internal enum CallResult
{
    /// <summary>The response has no error status.</summary>
    Answered,

    /// <summary>The client canceled, a timeout expired, the connection broke, or the response is a gateway failure such as 504.</summary>
    Unanswered,

    /// <summary>Any other error status, which may have skipped the app's queue and its work.</summary>
    Inconclusive,
}
