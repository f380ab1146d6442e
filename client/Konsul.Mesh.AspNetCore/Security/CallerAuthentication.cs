using Konsul.Mesh.AspNetCore.Inbound;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.AspNetCore.Security;

/// <summary>The authentication scheme whose user is the calling service.</summary>
internal sealed class CallerAuthentication : IAuthenticationHandler
{
    private HttpContext _context = null!;

    public Task InitializeAsync(AuthenticationScheme scheme, HttpContext context)
    {
        _context = context;
        return Task.CompletedTask;
    }

    public Task<AuthenticateResult> AuthenticateAsync()
    {
        if (PeerConnection.CallerOf(_context) is not { } caller)
        {
            return Task.FromResult(AuthenticateResult.NoResult());
        }

        var user = CallerClaims.ToPrincipal(caller, CallerUse.Of(_context).CreateIdentity());
        return Task.FromResult(AuthenticateResult.Success(new AuthenticationTicket(user, CallerClaims.Scheme)));
    }

    public Task ChallengeAsync(AuthenticationProperties? properties) => RespondAsync(StatusCodes.Status401Unauthorized);

    public Task ForbidAsync(AuthenticationProperties? properties) => RespondAsync(StatusCodes.Status403Forbidden);

    private Task RespondAsync(int status)
    {
        _context.Response.StatusCode = status;
        return Task.CompletedTask;
    }
}
