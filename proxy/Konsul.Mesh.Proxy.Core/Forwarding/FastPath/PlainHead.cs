namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>The result of scanning a message head with <see cref="PlainFields"/>.</summary>
internal struct PlainHead
{
    /// <summary>Its length in bytes, including the empty line.</summary>
    public int Read { get; set; }

    public int FieldCount { get; set; }

    /// <summary>Content-Length, or -1.</summary>
    public long Length { get; set; }

    /// <summary>Set in a trailers-only gRPC response.</summary>
    public int? GrpcStatus { get; set; }

    /// <summary>The offset of the only trace header's value, if that is a <c>traceparent</c>. 0 without any, otherwise -1.</summary>
    public int TraceParentAt { get; set; }

    public bool IsChunked { get; set; }

    /// <summary>Whether its sender closes the connection after the response.</summary>
    public bool Closes { get; set; }

    /// <summary>Whether its Connection field says anything but close.</summary>
    public bool StaysOpen { get; set; }

    public bool HasHost { get; set; }

    public bool HasDate { get; set; }

    /// <summary>Whether it claims to be a local reply.</summary>
    public bool HasFlags { get; set; }

    public bool HasExpect { get; set; }

    public bool HasUnusualNames { get; set; }

    public bool IsGrpc { get; set; }

    /// <summary>Whether it accepts or announces server-sent events.</summary>
    public bool IsEventStream { get; set; }

    public bool WantsTrailers { get; set; }

    public bool AnnouncesTrailers { get; set; }

    /// <summary>Whether a peer says that its client spoke HTTP/2.</summary>
    public bool IsFromHttp2 { get; set; }

    /// <summary>Whether a browser is opening a page, and so wants early hints.</summary>
    public bool Navigates { get; set; }
}
