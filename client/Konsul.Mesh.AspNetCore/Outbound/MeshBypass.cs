using System.Net;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>Keeps calls to services away from the app's HTTP proxy, which would get them in plaintext.</summary>
internal sealed class MeshBypass(IWebProxy proxy, Func<Uri, bool> isService) : IWebProxy
{
    public ICredentials? Credentials { get; set; }

    public Uri? GetProxy(Uri destination) => proxy.GetProxy(destination);

    public bool IsBypassed(Uri host) => proxy.IsBypassed(host) || isService(host);
}
