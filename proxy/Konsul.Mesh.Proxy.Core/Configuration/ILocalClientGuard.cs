using System.Net;

namespace Konsul.Mesh.Proxy.Core.Configuration;

/// <summary>Decides which local programs may call through the proxy. It is asked once for each connection, on an event loop.</summary>
public interface ILocalClientGuard
{
    /// <param name="client">The remote end.</param>
    /// <param name="local">The local end.</param>
    /// <param name="dialed">The address that the client asked for, if a NAT rule has redirected it.</param>
    /// <returns>A sentence for the client that says why it is refused; null to admit it.</returns>
    string? Refusal(IPEndPoint client, IPEndPoint local, IPEndPoint? dialed);
}
