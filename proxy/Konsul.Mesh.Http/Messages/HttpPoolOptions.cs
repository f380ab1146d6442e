using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Http.Messages;

/// <summary>Limits and timeouts of a connection pool. The HTTP/2 pool uses only the last four.</summary>
public sealed record HttpPoolOptions
{
    public required int MaxIdleConnections { get; init; }

    public required TimeSpan IdleTimeout { get; init; }

    /// <summary>How long a request body waits for 100 Continue.</summary>
    public required TimeSpan ContinueTimeout { get; init; }

    /// <summary>Maximum size of a response head, and of its trailers.</summary>
    public required int MaxResponseHeadBytes { get; init; }

    /// <summary>Is charged for what the connections receive.</summary>
    public required BufferBudget Buffers { get; init; }

    /// <summary>Limits the wait for an HTTP/2 upstream's first SETTINGS. Default: the system clock.</summary>
    public TimeProvider TransportTime { get; init; } = TimeProvider.System;
}
