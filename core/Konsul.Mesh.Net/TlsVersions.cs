using System.Security.Authentication;

namespace Konsul.Mesh.Net;

/// <summary>The TLS versions of this platform.</summary>
public static class TlsVersions
{
    /// <summary>TLS 1.2, and TLS 1.3 where the platform has it.</summary>
    public static SslProtocols Available { get; } = Platform.HasTls13 ? SslProtocols.Tls12 | SslProtocols.Tls13 : SslProtocols.Tls12;
}
