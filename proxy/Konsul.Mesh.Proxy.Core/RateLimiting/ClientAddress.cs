using System.Collections.Immutable;
using System.Net;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Requests;

namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>Finds the original client's address.</summary>
/// <remarks>
/// An ingress gateway drops the entries of X-Forwarded-For that it does not believe, so its first is the client, however many balancers
/// follow. Any other peer may be appending to what its client sent, so its entries count from the end.
/// </remarks>
/// <param name="TrustedHops">The same setting as for load balancing.</param>
internal sealed record ClientAddress(int TrustedHops)
{
    /// <inheritdoc cref="RateLimitPolicy.Gateways"/>
    public ImmutableHashSet<string> Gateways { get; init; } = [];

    /// <param name="prefixLength">That of the IPv6 network that counts as one client.</param>
    public static string Text(IPAddress? address, int prefixLength) =>
        address is null ? ""
        : prefixLength == ClientIpKey.WholeAddress ? ForwardedHeaders.Text(address)
        : ForwardedHeaders.Text(ClientNetwork.Of(address, prefixLength));

    public IPAddress? Of(IRequestView request)
    {
        if (request.Connection.Peer is not { } peer)
        {
            return request.Client;
        }

        var forwardedFor = request.Header(ForwardedHeaders.For);
        var isFromGateway = peer.QualifiedService is { } caller && Gateways.Contains(caller);
        var forwarded = isFromGateway
            ? ForwardedHeaders.FirstOf(forwardedFor)
            : ForwardedHeaders.CallerOf(forwardedFor, Math.Max(1, TrustedHops));
        return forwarded ?? request.Client;
    }
}
