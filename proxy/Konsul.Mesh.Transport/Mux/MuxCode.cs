namespace Konsul.Mesh.Transport.Mux;

/// <summary>Why a stream or link closed. The values are defined in docs/internals/kmux.md.</summary>
public enum MuxCode : byte
{
    /// <summary>No error: the peer closed the stream, or the link closes after its last stream.</summary>
    None,

    /// <summary>No data on the stream was processed.</summary>
    Refused,

    /// <summary>The peer broke a rule of the protocol.</summary>
    Violation,

    /// <summary>The peer sent more than it had credit for.</summary>
    Overrun,

    /// <summary>The peer provokes replies, or cancels streams, without reading.</summary>
    Flood,

    /// <summary>The TCP connection that the stream carries was reset. Data sent before the reset remains readable.</summary>
    ConnectionReset,

    /// <summary>The connection broke, or its peer is silent. Never sent.</summary>
    Lost = 255,
}
