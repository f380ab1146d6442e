using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.AspNetCore.Security;

/// <summary>
/// Answers a call from the wrong service with 403. The app's own scheme would treat it as a person, and a cookie scheme would redirect it
/// to a page.
/// </summary>
internal sealed class CallerRefusal(IAuthenticationService inner) : IAuthenticationService
{
    public Task ForbidAsync(HttpContext context, string? scheme, AuthenticationProperties? properties)
    {
        if (context.Features.Get<CallerUse>() is not { IsRefused: true })
        {
            return inner.ForbidAsync(context, scheme, properties);
        }

        context.Response.StatusCode = StatusCodes.Status403Forbidden;
        return Task.CompletedTask;
    }

    public Task<AuthenticateResult> AuthenticateAsync(HttpContext context, string? scheme) => inner.AuthenticateAsync(context, scheme);

    public Task ChallengeAsync(HttpContext context, string? scheme, AuthenticationProperties? properties) =>
        inner.ChallengeAsync(context, scheme, properties);

    public Task SignInAsync(HttpContext context, string? scheme, ClaimsPrincipal principal, AuthenticationProperties? properties) =>
        inner.SignInAsync(context, scheme, principal, properties);

    public Task SignOutAsync(HttpContext context, string? scheme, AuthenticationProperties? properties) =>
        inner.SignOutAsync(context, scheme, properties);
}
