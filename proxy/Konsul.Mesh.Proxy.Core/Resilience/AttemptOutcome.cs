namespace Konsul.Mesh.Proxy.Core.Resilience;

/// <summary>What an attempt came to that did not bring the answer that is passed on.</summary>
internal enum AttemptOutcome
{
    /// <summary>Nothing that another attempt could mend: the client went, its request is malformed, its time is up, or the answer has begun.</summary>
    Final,

    /// <summary>No connection could be opened: nothing was sent.</summary>
    Unsent,

    /// <summary>It was refused before anybody acted on it.</summary>
    Unprocessed,

    /// <summary>The connection broke before an answer; whether somebody acted on it is not known.</summary>
    Reset,

    /// <summary>The attempt's own time was up.</summary>
    TimedOut,

    /// <summary>An answer that a rule wants to be tried again.</summary>
    RetriableResponse,
}
