namespace Konsul.Mesh.Proxy.Core.AccessLogs;

/// <summary>An observer of the bytes that a relay delivers. Each direction calls in order, but the two may call at once.</summary>
internal interface IRelayTraffic
{
    /// <summary>The relay begins.</summary>
    void Establish();

    /// <summary>Bytes from the client have reached the upstream.</summary>
    void AddReceived(int bytes);

    /// <summary>Bytes from the upstream have reached the client.</summary>
    void AddSent(int bytes);

    /// <summary>Bytes have been read, and are about to be delivered.</summary>
    /// <param name="chunk">Empty if they are spliced.</param>
    void Inspect(ReadOnlySpan<byte> chunk, bool isFromClient);

    /// <summary>The upstream has stopped sending, with a reset or a FIN.</summary>
    /// <param name="isExpected">Whether the client had stopped before, or the destination's proxy is draining.</param>
    void RecordUpstreamEnd(bool isReset, bool isExpected);
}
