using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>Validates the settings that <c>ingress-gateway</c> entries and attached routes share.</summary>
internal static class EdgeRules
{
    private const int MaxSources = 1000;
    private const int MaxHeaders = 64;
    private const int MaxRealmLength = 256;

    public static void Policy(string at, EdgePolicy? policy)
    {
        if (policy is null)
            return;

        var sources = $"{at}.AllowedSources";
        Rule.Require(policy.AllowedSources.Length <= MaxSources, sources, $"{sources} has more than {MaxSources} entries");
        foreach (var (i, source) in policy.AllowedSources.Index())
        {
            var reason = AddressRanges.Check(source);
            Rule.Require(reason is null, $"{sources}[{i}]", $"{sources}[{i}] {reason}");
        }

        Rule.Require(policy.MaxRequestBytes is null or >= 0, $"{at}.MaxRequestBytes", $"{at}.MaxRequestBytes must not be negative");
        if (policy.BasicAuth is { } basicAuth)
            BasicAuth($"{at}.BasicAuth", basicAuth);
        if (policy.Authorizer is { } authorizer)
            Authorizer($"{at}.Authorizer", authorizer);
    }

    private static void BasicAuth(string at, BasicAuthentication basicAuth)
    {
        Rule.Require(basicAuth.UserFile.Length > 0, $"{at}.UserFile", $"{at}.UserFile is required");
        var isValidRealm = basicAuth.Realm.Length <= MaxRealmLength && !basicAuth.Realm.AsSpan().ContainsAnyExceptInRange(' ', '~');
        Rule.Require(isValidRealm, $"{at}.Realm", $"{at}.Realm must have at most {MaxRealmLength} characters of printable ASCII");
    }

    private static void Authorizer(string at, RouteAuthorizer authorizer)
    {
        Rule.Reference($"{at}.Service", authorizer.Service);
        Rule.OneOf($"{at}.Protocol", authorizer.Protocol, "http", "grpc");
        var isPath = authorizer.PathPrefix is "" or ['/', ..] && authorizer.PathPrefix.All(c => c is > ' ' and <= '~' and not '#');
        Rule.Require(isPath, $"{at}.PathPrefix", $"{at}.PathPrefix must be an escaped absolute path");
        HeaderNames($"{at}.AllowedHeaders", authorizer.AllowedHeaders);
        HeaderNames($"{at}.AllowedResponseHeaders", authorizer.AllowedResponseHeaders);
        Rule.Require(
            authorizer.MaxBodyBytes is >= 0 and <= RouteAuthorizer.BodyBytesLimit,
            $"{at}.MaxBodyBytes", $"{at}.MaxBodyBytes must be between 0 and {RouteAuthorizer.BodyBytesLimit}");
        Rule.Require(authorizer.Timeout.TotalMinutes is >= 0 and <= 10, $"{at}.Timeout", $"{at}.Timeout must be at most 10m");
    }

    private static void HeaderNames(string at, ImmutableArray<string> names)
    {
        Rule.Require(names.Length <= MaxHeaders, at, $"{at} has more than {MaxHeaders} entries");
        foreach (var name in names)
            Rule.HeaderName(at, name);
    }
}
