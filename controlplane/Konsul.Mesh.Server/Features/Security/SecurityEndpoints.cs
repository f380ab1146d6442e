using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Contracts.Security;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Server.Authorization;
using Konsul.Mesh.Server.Configuration;

namespace Konsul.Mesh.Server.Features.Security;

/// <summary><c>/v1/mesh/security</c>: the only way to weaken a cluster's security settings.</summary>
internal sealed class SecurityEndpoints(ClusterSecurity security, BlockingQueries queries) : IEndpoints
{
    private static readonly Dictionary<string, AclMode> AclModes =
        new() { ["off"] = AclMode.Off, ["allow"] = AclMode.Allow, ["deny"] = AclMode.Deny };

    private static readonly Dictionary<string, IntentionAction> Actions =
        new() { ["allow"] = IntentionAction.Allow, ["deny"] = IntentionAction.Deny };

    private static readonly Dictionary<string, bool> Booleans = new() { ["true"] = true, ["false"] = false };

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute(SecurityRoutes.Read.Path)
            .Get(RouteRule.Read(AclResource.Operator), ReadAsync)
            .Put(RouteRule.Write(AclResource.Acl), ChangeAsync),
    ];

    /// <returns>Null if the request leaves the setting alone.</returns>
    private static T? Parameter<T>(ApiContext context, string name, Dictionary<string, T> words)
        where T : struct
    {
        if (!context.Query.Has(name))
        {
            return null;
        }

        return words.TryGetValue(context.Query.Value(name), out var value)
            ? value
            : throw ApiException.BadRequest($"Invalid {name}: must be one of {string.Join(", ", words.Keys)}");
    }

    private static Task RespondAsync(ApiContext context, SecuritySettings settings)
    {
        var report = new SecurityReport
        {
            Acl = AclModes.Single(word => word.Value == settings.Acl).Key,
            KeyListPolicy = settings.KeyListPolicy,
            DefaultIntentionPolicy = Actions.Single(word => word.Value == settings.DefaultIntention).Key,
        };
        return context.JsonAsync(report, MeshJson.Default.SecurityReport);
    }

    private async Task ReadAsync(ApiContext context)
    {
        await queries.ViewAsync(context);
        await RespondAsync(context, security.Current);
    }

    private async Task ChangeAsync(ApiContext context)
    {
        var acl = Parameter(context, "acl", AclModes);
        var keyListPolicy = Parameter(context, "key-list-policy", Booleans);
        var intention = Parameter(context, "default-intention-policy", Actions);
        if (acl is null && keyListPolicy is null && intention is null)
        {
            throw ApiException.BadRequest("Name a setting in the query: acl, key-list-policy or default-intention-policy");
        }

        var changed = await security.ChangeAsync(
            now => new SecuritySettings(acl ?? now.Acl, keyListPolicy ?? now.KeyListPolicy, intention ?? now.DefaultIntention),
            context.Aborted);
        await RespondAsync(context, changed);
    }
}
