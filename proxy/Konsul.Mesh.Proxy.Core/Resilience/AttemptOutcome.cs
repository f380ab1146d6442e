namespace Konsul.Mesh.Proxy.Core.Resilience;

/// <summary>The outcome of an attempt, for retry decisions.</summary>
internal enum AttemptOutcome
{
    /// <summary>Not retriable: the client disconnected, the request is malformed or timed out, or the response has started.</summary>
    Final,

    /// <summary>No connection could be opened: nothing was sent.</summary>
    Unsent,

    /// <summary>The request was refused before it was processed.</summary>
    Unprocessed,

    /// <summary>The same, because the instance is overloaded. Only another instance is tried, within the retry budget.</summary>
    Shed,

    /// <summary>The connection failed before a response. The request may have been processed.</summary>
    Reset,

    /// <summary>The per-try timeout expired.</summary>
    TimedOut,

    /// <summary>The response matches a retry condition.</summary>
    RetriableResponse,
}
