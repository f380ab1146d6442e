namespace Konsul.Mesh.Proxy.Core.Gateways.Ingress;

/// <summary>A load balancer's connection does not start with a valid <see cref="ProxyProtocol"/> header.</summary>
internal sealed class ProxyProtocolException(string message) : IOException(message);
