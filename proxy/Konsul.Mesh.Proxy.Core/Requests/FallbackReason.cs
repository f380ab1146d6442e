namespace Konsul.Mesh.Proxy.Core.Requests;

/// <summary>Why the fast path did not take a request. In snake case, each name is a metric label value.</summary>
internal enum FallbackReason
{
    /// <summary>The connection has no fast path: public HTTP/2, a peer without kmux, an exposed path, or it is switched off.</summary>
    Connection,

    /// <summary>An uncommon method, target or HTTP version.</summary>
    RequestLine,

    /// <summary>Unusual or oversized headers, an upgrade, or credentials that pin the connection.</summary>
    RequestHeaders,

    /// <summary><c>Expect: 100-continue</c>.</summary>
    Expect,

    /// <summary>The headers took more than 10 ms to arrive.</summary>
    SlowHeaders,

    /// <summary>The request arrived before the previous one had ended.</summary>
    Pipelined,

    /// <summary>After a fallback, Kestrel needs a request every few seconds to keep the connection open.</summary>
    KeepAlive,

    /// <summary>The route or listener uses a feature that only YARP's path has.</summary>
    Route,
}
