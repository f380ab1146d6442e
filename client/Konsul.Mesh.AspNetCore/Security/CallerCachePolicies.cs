using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.OutputCaching;
using Microsoft.Extensions.DependencyInjection;

namespace Konsul.Mesh.AspNetCore.Security;

/// <summary>
/// The output cache skips every request that has a user, and in an app without authentication the calling service is one. These two base
/// policies surround the app's own. The first makes the caller anonymous. The last undoes that if nothing caches the endpoint, and keeps
/// a response out of the cache if the app has read the caller for it.
/// </summary>
internal static class CallerCachePolicies
{
    public static IOutputCachePolicy First { get; } = new HideCaller();

    public static IOutputCachePolicy Last { get; } = new GuardCaller();

    private static bool Has<T>(HttpContext http)
        where T : class => http.GetEndpoint()?.Metadata.GetMetadata<T>() is not null;

    private abstract class Policy : IOutputCachePolicy
    {
        public abstract ValueTask CacheRequestAsync(OutputCacheContext context, CancellationToken cancellation);

        public ValueTask ServeFromCacheAsync(OutputCacheContext context, CancellationToken cancellation) => default;

        public virtual ValueTask ServeResponseAsync(OutputCacheContext context, CancellationToken cancellation) => default;
    }

    private sealed class HideCaller : Policy
    {
        public override async ValueTask CacheRequestAsync(OutputCacheContext context, CancellationToken cancellation)
        {
            var http = context.HttpContext;
            var isOnlyCaller = http.User.Identity?.AuthenticationType == CallerClaims.Scheme && http.User.Identities.Count() == 1;
            var isRead = HttpMethods.IsGet(http.Request.Method) || HttpMethods.IsHead(http.Request.Method);

            // Before routing, it is unknown whether the request needs authorization.
            if (isOnlyCaller && isRead && http.GetEndpoint() is not null && !await NeedsAuthorizationAsync(http))
            {
                CallerUse.Of(http).IsHidden = true;
            }
        }

        /// <summary>Such a response must stay uncached, because authorization may come after the cache.</summary>
        private static async ValueTask<bool> NeedsAuthorizationAsync(HttpContext http)
        {
            if (Has<IAllowAnonymous>(http))
            {
                return false;
            }

            var policies = http.RequestServices.GetService<IAuthorizationPolicyProvider>();
            return Has<IAuthorizeData>(http) || Has<AuthorizationPolicy>(http) || Has<IAuthorizationRequirementData>(http)
                || (policies is not null && await policies.GetFallbackPolicyAsync() is not null);
        }
    }

    private sealed class GuardCaller : Policy
    {
        public override ValueTask CacheRequestAsync(OutputCacheContext context, CancellationToken cancellation)
        {
            var http = context.HttpContext;
            var mayBeCached = context.EnableOutputCaching || Has<IOutputCachePolicy>(http) || Has<OutputCacheAttribute>(http);
            if (!mayBeCached && http.Features.Get<CallerUse>() is { } use)
            {
                use.IsHidden = false;
            }

            return default;
        }

        public override ValueTask ServeResponseAsync(OutputCacheContext context, CancellationToken cancellation)
        {
            if (context.HttpContext.Features.Get<CallerUse>() is { IsHidden: true, WasRead: true })
            {
                context.AllowCacheStorage = false;
            }

            return default;
        }
    }
}
