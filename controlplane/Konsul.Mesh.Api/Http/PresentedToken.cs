using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Api.Http;

/// <summary>Where a request carries its token's secret.</summary>
public static class PresentedToken
{
    private const string BearerScheme = "Bearer ";

    /// <summary>In Consul's order: the (deprecated) parameter, its header, Vault's, a bearer token; null when there is none.</summary>
    public static string? Of(ApiContext context) => Of(context.Http.Request, context.Query, context.Route.BareToken);

    public static string? Of(HttpRequest request, QueryParameters query, bool takesBareToken = false)
    {
        if (query.Value("token") is { Length: > 0 } parameter)
            return parameter;
        if (request.Headers["X-Consul-Token"].ToString() is { Length: > 0 } header)
            return header;
        if (request.Headers["X-Vault-Token"].ToString() is { Length: > 0 } vault)
            return vault;
        var authorization = request.Headers.Authorization.ToString();
        if (authorization.StartsWith(BearerScheme, StringComparison.OrdinalIgnoreCase))
            return authorization[BearerScheme.Length..].Trim();
        return takesBareToken && authorization.Length > 0 && !authorization.Contains(' ', StringComparison.Ordinal) ? authorization : null;
    }
}
