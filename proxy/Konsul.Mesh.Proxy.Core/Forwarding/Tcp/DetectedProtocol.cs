namespace Konsul.Mesh.Proxy.Core.Forwarding.Tcp;

internal enum DetectedProtocol
{
    Unknown,
    Http1,
    Http2,
}
