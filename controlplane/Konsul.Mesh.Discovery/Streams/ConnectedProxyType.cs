namespace Konsul.Mesh.Discovery.Streams;

/// <param name="Type">listener, route, cluster, …</param>
/// <param name="Sent">Responses sent on this stream.</param>
/// <param name="Acked">Responses that the proxy accepted.</param>
/// <param name="Nacked">Responses that the proxy rejected.</param>
/// <param name="LastNackError">The last NACK's error; null after a later ACK.</param>
/// <param name="Versions">The desired resources in order of names, whether or not they have been sent.</param>
public sealed record ConnectedProxyType(
    string Type, long Sent, long Acked, long Nacked, string? LastNackError, IEnumerable<KeyValuePair<string, string>> Versions);
