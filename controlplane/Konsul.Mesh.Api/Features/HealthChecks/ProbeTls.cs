using System.Net.Security;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Api.Features.HealthChecks;

/// <summary>TLS options for probes. Verifies against the system roots unless the check sets TLSSkipVerify.</summary>
internal static class ProbeTls
{
    /// <param name="host">The name to verify if the check sets no server name.</param>
    /// <param name="protocols">The ALPN protocols to offer.</param>
    public static SslClientAuthenticationOptions Options(CheckDefinition definition, string host, params List<SslApplicationProtocol> protocols)
    {
        var options = new SslClientAuthenticationOptions { TargetHost = definition.TlsServerName.Length > 0 ? definition.TlsServerName : host };
        if (protocols.Count > 0)
            options.ApplicationProtocols = protocols;

        return definition.TlsSkipVerify ? options.SkippingVerification() : options.Trusting(roots: null);
    }
}
