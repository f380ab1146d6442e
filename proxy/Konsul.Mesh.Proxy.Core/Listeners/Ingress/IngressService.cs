using System.Net.Security;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Routing;

namespace Konsul.Mesh.Proxy.Core.Listeners.Ingress;

/// <summary>Who answers behind one port for one host or several.</summary>
/// <param name="Certificate">Shown to who asks for one of them; null: the port's.</param>
internal sealed record IngressService(
    RoutedCluster Cluster, HeaderStep? RequestHeaders, HeaderStep? ResponseHeaders, FileSecret<SslStreamCertificateContext>? Certificate)
{
    /// <summary>Null lets all requests in.</summary>
    public RequestPermissions? Permissions { get; init; }
}
