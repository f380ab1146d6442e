using System.Net.Security;

namespace Konsul.Mesh.Proxy.Core.Identity;

/// <summary>A certificate that a gateway shows.</summary>
/// <param name="Listener">Where.</param>
/// <param name="Host">To who asks for that; "*" for all others.</param>
/// <param name="Chain">With its key, which nobody may print.</param>
public sealed record ServedCertificate(string Listener, string Host, SslStreamCertificateContext Chain);
