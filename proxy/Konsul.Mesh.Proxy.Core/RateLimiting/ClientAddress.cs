using System.Net;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Requests;

namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>
/// Who called first. Beside an app that is what the last proxy before the mesh, or before the trusted ones, wrote into X-Forwarded-For: an ingress gateway
/// does. Without it, and everywhere else, it is who is connected.
/// </summary>
/// <param name="trustedHops">As for balancing.</param>
internal sealed class ClientAddress(int trustedHops)
{
    public string Of(IRequestView request) => Text(
        (request.Connection.Peer is null ? null : ForwardedHeaders.CallerOf(request.Header(ForwardedHeaders.For), Math.Max(1, trustedHops)))
        ?? request.Client);

    public static string Of(EndPoint? remote) => Text((remote as IPEndPoint)?.Address);

    private static string Text(IPAddress? address) => address is null ? "" : (address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address).ToString();
}
