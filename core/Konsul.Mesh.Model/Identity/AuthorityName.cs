using System.Security.Cryptography.X509Certificates;

namespace Konsul.Mesh.Model.Identity;

/// <summary>
/// How the mesh's own authorities are called. That of a secondary datacenter has the datacenter in its name, and vouches for nobody
/// elsewhere: name constraints (RFC 5280 section 4.2.1.10) end at the trust domain, which all datacenters share.
/// </summary>
public static class AuthorityName
{
    public const string Root = "Konsul CA Root Cert";
    private const string Bound = Root + " in ";

    /// <param name="datacenter">Null for one that vouches for all.</param>
    public static string For(string? datacenter) => datacenter is null ? Root : Bound + datacenter;

    /// <summary>The only datacenter that an authority vouches for; null for all.</summary>
    public static string? DatacenterOf(X509Certificate2 authority)
    {
        var name = authority.GetNameInfo(X509NameType.SimpleName, forIssuer: false);
        return name.StartsWith(Bound, StringComparison.Ordinal) ? name[Bound.Length..] : null;
    }
}
