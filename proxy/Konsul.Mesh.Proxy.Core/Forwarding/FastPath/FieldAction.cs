namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>How the fast path treats a header field.</summary>
internal enum FieldAction
{
    /// <summary>Left out: it is about the hop behind and says nothing new.</summary>
    Dropped,

    /// <summary>Connection: dropped when it is the only one and says keep-alive or close.</summary>
    Connection,

    /// <summary>Passed on when it is the only one of its name.</summary>
    Single,

    /// <summary>Content-Length: passed on when it is the only one.</summary>
    Length,

    /// <summary>Content-Type: passed on when it is the only one and not gRPC's.</summary>
    Type,

    /// <summary>Host: passed on when it is the only one, and a name or an IPv4 address, with or without a port.</summary>
    Host,

    /// <summary>Date: passed on when it is the only one.</summary>
    Date,

    /// <summary>Transfer-Encoding: passed on when it is the only one and says chunked.</summary>
    Coding,

    /// <summary>Sec-Fetch-Mode: passed on unless a browser opens a page, and so wants early hints.</summary>
    FetchMode,

    /// <summary>Authorization: passed on unless its scheme may authenticate the connection.</summary>
    Credentials,

    /// <summary>A message with one is not plain.</summary>
    Special,
}
