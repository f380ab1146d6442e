namespace Konsul.Mesh.Proxy.Core.Requests;

/// <summary>The bytes that a client has sent to the proxy, and those that it was sent.</summary>
internal readonly record struct ByteCounts(long Received, long Sent);
