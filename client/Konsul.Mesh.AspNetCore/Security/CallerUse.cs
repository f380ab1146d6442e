using System.Security.Claims;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.AspNetCore.Security;

/// <summary>What one request does with its caller, from which the output cache learns whether the response is for every caller.</summary>
internal sealed class CallerUse
{
    /// <summary>Whether the response may depend on the caller.</summary>
    public bool WasRead { get; set; }

    /// <summary>Whether the caller counts as anonymous, so that the cache considers the request.</summary>
    public bool IsHidden { get; set; }

    /// <summary>Whether the request has failed a policy because of its caller.</summary>
    public bool IsRefused { get; set; }

    public static CallerUse Of(HttpContext context)
    {
        if (context.Features.Get<CallerUse>() is not { } use)
        {
            use = new CallerUse();
            context.Features.Set(use);
        }

        return use;
    }

    /// <summary>An empty identity for the request's user, which records its use here.</summary>
    public ClaimsIdentity CreateIdentity() => new TrackedIdentity(this);

    private sealed class TrackedIdentity(CallerUse use) : ClaimsIdentity(CallerClaims.Scheme)
    {
        public override bool IsAuthenticated => !use.IsHidden;

        /// <summary>Every search for a claim goes through here, as does the name.</summary>
        public override IEnumerable<Claim> Claims
        {
            get
            {
                use.WasRead = true;
                return base.Claims;
            }
        }

        public override ClaimsIdentity Clone()
        {
            use.WasRead = true;
            return base.Clone();
        }
    }
}
