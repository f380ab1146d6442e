using System.Net;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Proxy.Core.Clusters.Dialing;

/// <summary>The connection settings of one endpoint. Only equal targets may share runtime state.</summary>
internal sealed record PeerTarget(EndPoint Address, string Sni, SpiffeId Identity, TimeSpan ConnectTimeout, OutsideRules? Outside = null)
{
    private static readonly OutsideRules Plaintext = new() { KeepHost = true };

    /// <summary>Without its port.</summary>
    public string Host => Address is DnsEndPoint dns ? dns.Host : ((IPEndPoint)Address).Address.ToString();

    /// <summary>Services that are accepted in place of <see cref="Identity"/>; see <see cref="Endpoint.Identities"/>.</summary>
    public string Identities { get; init; } = "";

    /// <summary>See <see cref="Endpoint.Gateways"/>.</summary>
    public string Gateways { get; init; } = "";

    /// <inheritdoc cref="Cluster.Peer"/>
    public string Peering { get; init; } = "";

    /// <summary>Whether the proxy speaks to the app by <see cref="Outside"/>, but through a TCP connection to its sidecar.</summary>
    public bool IsTunneled { get; init; }

    /// <summary>
    /// Whether its proxy stops with its app, so that only its kernel shows that it is there. Behind a gateway, that kernel is out of sight.
    /// </summary>
    public bool MayPause { get; init; }

    /// <summary>Replaces <see cref="ConnectTimeout"/> once TCP has connected.</summary>
    public TimeSpan? HandshakeTimeout { get; init; }

    /// <summary>The Host header for an external server, whose virtual hosts know no mesh names. Null keeps the request's.</summary>
    public string? RewrittenHost => this is { Outside: { KeepHost: false } outside, Address: DnsEndPoint host }
        ? host.Port == (outside.CaFile.Length > 0 ? 443 : 80) ? host.Host : ToString()
        : null;

    /// <summary>For a connection whose bytes are TLS already.</summary>
    public PeerTarget WithoutOrigination() => Outside is null ? this : this with { Outside = Plaintext };

    /// <summary>The peer must prove one of these.</summary>
    public SpiffeId[] Accepted => Identities.Length == 0 ? [Identity] :
    [
        .. Identities.Split(',').Select(s => SpiffeId.ForService(Identity.TrustDomain, Identity.Namespace!, Identity.Datacenter!, s)),
    ];

    public static PeerTarget Of(Cluster cluster, Endpoint endpoint) => new(
        AddressOf(endpoint.Address, endpoint.Port),
        endpoint.Gateways.Length > 0 ? ServiceSni.ForInstance(endpoint.Id, cluster.Sni)
            : endpoint is { Pod: not null, DirectPort: > 0 } ? ServiceSni.ForPort(endpoint.DirectPort, cluster.Sni)
            : cluster.Sni,
        cluster.Identity,
        cluster.ConnectTimeout,
        cluster.BackendTls ?? (endpoint.IsPlaintext ? Plaintext : cluster.Outside))
    {
        IsTunneled = cluster.BackendTls is not null && !endpoint.IsPlaintext,
        Identities = endpoint.Identities,
        Gateways = endpoint.Gateways,
        Peering = cluster.Peer,
        MayPause = endpoint is { IsInProcess: true, Gateways: "" } && cluster.Peer.Length == 0,
    };

    public static EndPoint AddressOf(string host, int port) =>
        IPAddress.TryParse(host, out var ip) ? new IPEndPoint(ip, port) : new DnsEndPoint(host, port);

    public override string ToString() => Address is DnsEndPoint dns ? $"{dns.Host}:{dns.Port}" : Address.ToString()!;
}
