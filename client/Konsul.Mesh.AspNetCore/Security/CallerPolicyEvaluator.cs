using Konsul.Mesh.AspNetCore.Inbound;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Authorization.Policy;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.AspNetCore.Security;

/// <summary>
/// ASP.NET Core challenges every request that fails a policy and has no user. No login would help a call from the wrong service, so that
/// one is forbidden instead.
/// </summary>
internal sealed class CallerPolicyEvaluator(IPolicyEvaluator inner) : IPolicyEvaluator
{
    public Task<AuthenticateResult> AuthenticateAsync(AuthorizationPolicy policy, HttpContext context) =>
        inner.AuthenticateAsync(policy, context);

    public async Task<PolicyAuthorizationResult> AuthorizeAsync(
        AuthorizationPolicy policy, AuthenticateResult authenticationResult, HttpContext context, object? resource)
    {
        var result = await inner.AuthorizeAsync(policy, authenticationResult, context, resource);
        if (result.Succeeded || PeerConnection.CallerOf(context) is not { } caller)
        {
            return result;
        }

        var unmet = policy.Requirements.OfType<ServiceRequirement>().Where(requirement => !requirement.Admits(caller)).ToList();
        if (unmet.Count == 0)
        {
            return result;
        }

        CallerUse.Of(context).IsRefused = true;
        return result.Challenged ? PolicyAuthorizationResult.Forbid(AuthorizationFailure.Failed(unmet)) : result;
    }
}
