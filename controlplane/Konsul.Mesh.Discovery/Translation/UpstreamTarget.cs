using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>Where an upstream leads, and what its registration says about the way; its datacenter is filled in.</summary>
/// <param name="Service">The destination service.</param>
/// <param name="Datacenter">Never empty.</param>
/// <param name="Protocol">The upstream's own; auto when it says nothing.</param>
/// <param name="ConnectTimeout">The upstream's own; zero when it says nothing.</param>
internal sealed record UpstreamTarget(string Service, string Datacenter, ServiceProtocol Protocol, TimeSpan ConnectTimeout)
{
    /// <summary>By which mesh gateways, as the caller says: none, local or remote; empty when it says nothing.</summary>
    public string MeshGateway { get; init; } = "";

    /// <summary>What registrations have that say nothing, milliseconds.</summary>
    private const int DefaultConnectTimeout = 5000;

    /// <summary>The registration's own checks are the server's; here a bad upstream must only not harm the good ones beside it.</summary>
    public static bool IsUsable(Upstream upstream) =>
        QualifiedName.Check(upstream.DestinationName) is null
        && (upstream.Datacenter.Length == 0 || Names.CheckName(upstream.Datacenter) is null)
        && upstream.LocalBindPort is > 0 and <= ushort.MaxValue
        && upstream.LocalBindAddress.Length > 0;

    public static UpstreamTarget Of(Upstream upstream, string ownDatacenter) => new(
        upstream.DestinationName,
        upstream.Datacenter.Length > 0 ? upstream.Datacenter : ownDatacenter,
        upstream.Protocol,
        upstream.ConnectTimeoutMs == DefaultConnectTimeout ? TimeSpan.Zero : TimeSpan.FromMilliseconds(Math.Max(upstream.ConnectTimeoutMs, 1)))
    {
        MeshGateway = upstream.MeshGateway ?? "",
    };

    /// <summary>A service that is reached without a registered upstream.</summary>
    public static UpstreamTarget Of(string service, string datacenter) => new(service, datacenter, ServiceProtocol.Auto, TimeSpan.Zero);
}
