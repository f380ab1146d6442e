namespace Konsul.Mesh.Proxy.Core.Outbound;

/// <summary>The app's end of an in-memory connection to the outbound path.</summary>
/// <param name="ReadsRequests">Whether the engine parses what it carries. Otherwise it relays the bytes as they are.</param>
public sealed record InProcessConnection(Stream Stream, bool ReadsRequests);
