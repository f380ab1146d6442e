using Konsul.Mesh.Model.Chains;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>Host names in the normalized form that the engine expects.</summary>
internal static class ServiceHosts
{
    private const int SocksPort = 1080;

    public static string Of(Uri target) => HostName.Of(target.IdnHost);

    /// <summary>Only the address of a SOCKS proxy can lack a port.</summary>
    public static int PortOf(Uri hop) => hop.Port < 0 ? SocksPort : hop.Port;

    /// <summary>Whether a service could have the host, now or later.</summary>
    public static bool MayNameService(string host) =>
        host.EndsWith(".konsul", StringComparison.Ordinal) || host.EndsWith(".consul", StringComparison.Ordinal)
        || (host != "localhost" && !host.AsSpan().ContainsAny('.', ':'));
}
