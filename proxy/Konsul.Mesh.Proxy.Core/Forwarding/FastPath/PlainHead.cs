namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>What <see cref="PlainFields"/> has found in the head of a message.</summary>
internal struct PlainHead
{
    /// <summary>Bytes that it has, the empty line included.</summary>
    public int Read { get; set; }

    /// <summary>Bytes that it has for the next hop, without the empty line.</summary>
    public int Written { get; set; }

    /// <summary>What Content-Length says; -1 without one.</summary>
    public long Length { get; set; }

    public bool IsChunked { get; set; }

    /// <summary>Whether its sender ends the connection after the answer.</summary>
    public bool Closes { get; set; }

    public bool HasHost { get; set; }

    public bool HasDate { get; set; }
}
