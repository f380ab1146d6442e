namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>The client's end of a tunnel: an upgraded HTTP/1.1 connection, or an HTTP/2 stream.</summary>
/// <param name="Stream">Not owned.</param>
/// <param name="Abort">Resets it.</param>
/// <param name="Aborted">Canceled when it has been reset or lost.</param>
internal readonly record struct TunnelClient(Stream Stream, Action Abort, CancellationToken Aborted);
