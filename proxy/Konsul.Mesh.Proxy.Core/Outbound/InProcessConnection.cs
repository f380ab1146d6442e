namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>The app's end of an in-memory connection to the outbound path.</summary>
/// <param name="ReadsRequests">Whether the engine parses what it carries. Otherwise it relays the bytes as they are.</param>
/// <param name="StandsInForTls">Whether the app asked for HTTPS but must send plain HTTP, because the mesh supplies the TLS.</param>
public sealed record InProcessConnection(Stream Stream, bool ReadsRequests, bool StandsInForTls);
