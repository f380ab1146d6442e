using System.Security.Claims;
using Konsul.Mesh.AspNetCore.Inbound;
using Konsul.Mesh.AspNetCore.Security;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.AspNetCore;

/// <summary>Tells an app which service is calling it.</summary>
public static class KonsulCallerExtensions
{
    /// <summary>Requires that the call comes through the mesh from one of these services. It does not replace the request's user.</summary>
    /// <param name="policy">The policy to add the requirement to.</param>
    /// <param name="services">
    /// <c>NAME</c> in the app's own namespace, or <c>NAMESPACE/NAME</c>. For a service of a peered mesh, add <c>@PEER</c>.
    /// </param>
    public static AuthorizationPolicyBuilder RequireService(this AuthorizationPolicyBuilder policy, params string[] services)
    {
        ArgumentNullException.ThrowIfNull(policy);
        return policy.AddRequirements(new ServiceRequirement(services));
    }

    /// <summary>
    /// Returns the service that made this call, whichever authentication schemes the app has. Its name is that of the service, and its name
    /// identifier is its SPIFFE ID.
    /// </summary>
    /// <param name="context">The request.</param>
    /// <returns>Null for a request that did not arrive over mTLS, such as a probe.</returns>
    public static ClaimsPrincipal? GetMeshCaller(this HttpContext context)
    {
        ArgumentNullException.ThrowIfNull(context);
        CallerUse.Of(context).WasRead = true;
        return PeerConnection.CallerOf(context) is { } caller ? CallerClaims.ToPrincipal(caller, new(CallerClaims.Scheme)) : null;
    }
}
