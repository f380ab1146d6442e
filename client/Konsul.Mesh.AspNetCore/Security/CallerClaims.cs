using System.Security.Claims;
using Konsul.Mesh.AspNetCore.Inbound;

namespace Konsul.Mesh.AspNetCore.Security;

/// <summary>The claims of a calling service.</summary>
internal static class CallerClaims
{
    /// <summary>The name of the authentication scheme, the type of its identities and the issuer of their claims.</summary>
    public const string Scheme = "KonsulMesh";

    /// <summary>Has one value for each way of writing the caller's name.</summary>
    public const string Service = "konsul:service";

    public const string Datacenter = "konsul:datacenter";

    /// <summary>Creates a new one each time, because an app may add to its principal.</summary>
    /// <param name="identity">An empty one of this scheme.</param>
    public static ClaimsPrincipal ToPrincipal(Caller caller, ClaimsIdentity identity)
    {
        Add(ClaimTypes.Name, caller.Name);
        Add(ClaimTypes.NameIdentifier, caller.Id.ToString());
        Add(Datacenter, caller.Id.Datacenter!);
        Add(Service, caller.FullName);
        if (caller.Name != caller.FullName)
        {
            Add(Service, caller.Name);
        }

        return new ClaimsPrincipal(identity);

        void Add(string type, string value) => identity.AddClaim(new Claim(type, value, ClaimValueTypes.String, Scheme, Scheme, identity));
    }
}
