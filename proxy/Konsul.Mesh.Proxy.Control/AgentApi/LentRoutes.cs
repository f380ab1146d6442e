using Konsul.Mesh.Hosting.Options;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Proxy.Control.AgentApi;

/// <summary>
/// The routes on which the agent API adds its own token to a request that has none. No such route returns a private key, a certificate,
/// a secret or a token, or changes who may do what. An unlisted route gets no token. Neither does an unusual spelling of a listed one,
/// because the servers also route on the path as it was sent.
/// </summary>
internal static class LentRoutes
{
    public const string OptionName = "lend-token";

    /// <param name="token">What is lent, for the help text.</param>
    public static OptionSpec Option(string token, string? defaultText) => OptionSpec.Choice(
        OptionName,
        $"For which agent API requests to use {token}; basic leaves out keys, certificates, secrets and ACLs"
            + (defaultText is null ? "; default: basic, or none on a gateway or with --login-method" : ""),
        defaultText, "none", "basic", "all");

    /// <summary>Null if the option has no value.</summary>
    public static TokenLending? Read(OptionValues values) =>
        values.TextOrNull(OptionName) is { } text ? Enum.Parse<TokenLending>(text, ignoreCase: true) : null;

    public static bool Covers(this TokenLending lending, HttpContext context) => lending switch
    {
        TokenLending.All => true,
        TokenLending.Basic => IsListed(context),
        _ => false,
    };

    private static bool IsListed(HttpContext context)
    {
        var request = context.Features.GetRequiredFeature<IHttpRequestFeature>();
        var path = request.RawTarget.Split('?')[0];
        if (AgentRoute.HasDotSegment(path) || path.Split('/') is not ["", "v1", .. var route])
        {
            return false;
        }

        var isRead = HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method);
        return route switch
        {
            // This parameter replaces references with the secrets that they name.
            ["kv", ..] => !context.Request.Query.ContainsKey("resolve"),
            ["txn"] or ["catalog" or "health" or "session" or "event" or "status" or "coordinate", ..] => true,
            ["agent", "services" or "checks" or "maintenance"] or ["agent", "service" or "check" or "health", _, ..] => true,
            ["agent", "connect", "authorize"] => true,
            ["agent", "self" or "members" or "version" or "metrics" or "edge"] or ["connect", "intentions", ..] => isRead,

            // The definition of a prepared query can hold a token.
            ["query", _, "execute"] => true,
            ["query"] or ["query", _] => !isRead,
            _ => false,
        };
    }
}
