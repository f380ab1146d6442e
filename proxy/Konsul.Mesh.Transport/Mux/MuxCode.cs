namespace Konsul.Mesh.Transport.Mux;

/// <summary>Why a stream or a link is over. The numbers are those of docs/internals/kmux.md.</summary>
public enum MuxCode : byte
{
    /// <summary>A stream: the other end wants no more of it. A link: it is to end when its streams have.</summary>
    None,

    /// <summary>Nobody has looked at anything that came on the stream.</summary>
    Refused,

    /// <summary>The peer broke a rule of the protocol.</summary>
    Violation,

    /// <summary>The peer sent more than it had credit for.</summary>
    Overrun,

    /// <summary>The peer asks for answers and does not take them.</summary>
    Flood,

    /// <summary>The TCP connection that the stream carries was reset. Data sent before the reset remains readable.</summary>
    ConnectionReset,

    /// <summary>The connection broke, or its peer is silent. Never sent.</summary>
    Lost = 255,
}
