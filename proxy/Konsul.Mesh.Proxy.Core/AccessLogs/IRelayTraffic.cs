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

    void RecordUpstreamReset();
}
