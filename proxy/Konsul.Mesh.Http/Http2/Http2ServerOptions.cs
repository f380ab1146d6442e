using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Http.Http2;

/// <summary>Limits and timeouts of an <see cref="Http2ServerConnection"/>. Timeouts may be infinite; they are exact to a second.</summary>
public sealed record Http2ServerOptions
{
    /// <summary>SETTINGS_MAX_CONCURRENT_STREAMS. Twice as many handlers may run, counting those whose streams were reset.</summary>
    public required int MaxStreams { get; init; }

    /// <summary>Bytes in the names and values of a head or of trailers. More gets 431; over twice as much ends the connection.</summary>
    public required int MaxHeadBytes { get; init; }

    /// <summary>Bytes in the method, scheme, authority and path. More gets 414.</summary>
    public required int MaxRequestLineBytes { get; init; }

    /// <summary>Fields in a head, pseudo-headers included. More get 431.</summary>
    public required int MaxHeaderCount { get; init; }

    /// <summary>How long a connection without streams stays open.</summary>
    public required TimeSpan IdleTimeout { get; init; }

    /// <summary>How long the client has for its preface, and for the CONTINUATION frames of a header block.</summary>
    public required TimeSpan HeadTimeout { get; init; }

    /// <summary>Unread bytes per stream; at least 65,535. The default is enough for a client on the same host.</summary>
    public int StreamWindow { get; init; } = 256 * 1024;

    /// <summary>Unread bytes per connection; at least 65,535. By default it takes 128 stalled uploads to block the others.</summary>
    public int ConnectionWindow { get; init; } = 32 * 1024 * 1024;

    /// <summary>
    /// Whether this is one of many untrusted clients. Its connection holds no receive buffer while it waits for DATA, queues less
    /// output, and starts with smaller windows under a memory limit.
    /// </summary>
    public bool IsPublic { get; init; }

    /// <summary>The burst of open streams that the client's errors may reset (CVE-2025-8671). More ends the connection.</summary>
    public int MaxProvokedResets { get; init; } = int.MaxValue;

    /// <summary>The burst of header blocks that are decoded only to be refused or ignored. More ends the connection.</summary>
    public int MaxDiscardedHeaders { get; init; } = int.MaxValue;

    /// <summary>Limits the stream windows further when the process has a memory limit.</summary>
    public required BufferBudget Buffers { get; init; }
}
