using System.Security.Authentication;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Proxy.Core.Identity;

/// <summary>Mesh connections use TLS 1.3. Only the trust bundle of a development server can allow TLS 1.2 as well.</summary>
public static class MeshTlsVersions
{
    /// <returns>Why this system can neither open nor accept connections in that mesh; null if it can.</returns>
    public static string? FindObstacle(TrustBundle bundle) => Platform.HasTls13 || bundle.AllowsTls12
        ? null
        : $"this mesh requires TLS 1.3, which .NET lacks on this version of {Platform.Name}; "
            + "join a server that runs with --dev --mesh-tls-min-version TLSv1_2";

    /// <exception cref="IOException">See <see cref="FindObstacle"/>.</exception>
    internal static SslProtocols Of(TrustBundle bundle)
    {
        if (FindObstacle(bundle) is { } obstacle)
        {
            throw new IOException(obstacle);
        }

        return bundle.AllowsTls12 ? TlsVersions.Available : SslProtocols.Tls13;
    }
}
