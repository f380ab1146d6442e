namespace Konsul.Mesh.Http.Messages;

/// <summary>
/// Data that the pools send in addition to an <see cref="HttpRequestMessage"/>. Not changed once the request is being sent.
/// </summary>
public sealed class SendOptions
{
    /// <summary>
    /// Sent ahead of the message's own headers. Content-Length, Content-Type and Expect steer the pools, and must be in the message. If
    /// this is set, the headers of the response are only available through <see cref="ParsedResponse.FieldsOf"/>.
    /// </summary>
    public FieldList? Fields { get; set; }

    /// <summary>Replaces that of the message's URI, which saves parsing one for each request.</summary>
    public string? PathAndQuery { get; set; }

    /// <summary>A request target that a URI cannot hold: "*", or for HTTP/1.1 only, bytes above 0x7F as Latin-1.</summary>
    public string? Target { get; set; }

    /// <summary>The protocols to offer an upgrade to. HTTP/1.1 only.</summary>
    public string? Upgrade { get; set; }

    /// <summary>A Keep-Alive header for the next hop. HTTP/1.1 only.</summary>
    public string? KeepAlive { get; set; }

    /// <summary>Yields the trailers once the body has been read.</summary>
    public Func<IEnumerable<(string Name, string Value)>>? Trailers { get; set; }

    public IInformationalResponseWriter? InformationalWriter { get; set; }
}
