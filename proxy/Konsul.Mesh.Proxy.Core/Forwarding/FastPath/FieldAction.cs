namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>How the fast path treats a header field. Except for Accept and tracing, a message that repeats one is not plain.</summary>
internal enum FieldAction
{
    /// <summary>A hop-by-hop field that changes nothing: dropped.</summary>
    Dropped,

    /// <summary>Connection: dropped if it says keep-alive or close, or belongs to an h2c offer.</summary>
    Connection,

    /// <summary>Keep-Alive: dropped unless it is a peer's request for a pinned connection.</summary>
    KeepAlive,

    /// <summary>Upgrade: dropped if it offers only h2c, which is always declined.</summary>
    Upgrade,

    /// <summary>ALPN: dropped if it is a peer's hint at an HTTP/2 client.</summary>
    Alpn,

    /// <summary>Transfer-Encoding: dropped if it says chunked. The next hop's framing is added later.</summary>
    Coding,

    /// <summary>Forwarded, like all that follow.</summary>
    Single,

    Length,

    Type,

    /// <summary>Host: must be a name or an IP address, with or without a port.</summary>
    Host,

    Date,

    Accept,

    /// <summary>TE: must say only "trailers".</summary>
    Te,

    Trailer,

    GrpcStatus,

    ResponseFlags,

    FetchMode,

    /// <summary>Authorization: its scheme must not authenticate the connection.</summary>
    Credentials,

    /// <summary>Expect: only the general path sends 100 Continue.</summary>
    Expect,

    /// <summary>A message with this field is not plain.</summary>
    Special,

    /// <summary>Only noted, like the next, so that tracing need not search the head.</summary>
    TraceParent,

    B3,
}
