using System.Collections.Immutable;
using System.Text.Json;
using System.Text.RegularExpressions;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Headers;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.Authorization;

/// <summary>
/// A compiled L7 permission. If a request has several possible interpretations, an allow must match all of them and a deny any one,
/// so differences in how applications parse it cannot bypass the policy. Deny paths are matched case-insensitively.
/// </summary>
internal sealed class PermissionMatcher
{
    private readonly IntentionHttpMatch? _http;
    private readonly PathMatcher? _path;
    private readonly ImmutableArray<string> _methods = [];
    private readonly ImmutableArray<(string Name, Func<string?, bool> Holds)> _headers = [];
    private readonly ImmutableArray<IntentionJwtProvider> _tokens;
    private readonly ImmutableArray<IntentionJwtProvider> _commonTokens;

    /// <exception cref="FormatException">A regular expression is invalid.</exception>
    public PermissionMatcher(IntentionPermission permission)
    {
        Permission = permission;
        Allows = permission.Action == "allow";
        _tokens = permission.Jwt?.Providers ?? [];
        _commonTokens = permission.CommonJwt?.Providers ?? [];
        if (permission.Http is { } http)
        {
            _http = http;
            _path = new PathMatcher(http.PathExact, http.PathPrefix, http.PathRegex, ignoreCase: !Allows);
            _methods = http.Methods;
            _headers = [.. http.Header.Select(h => (h.Name, HeaderTest(h)))];
        }
    }

    public IntentionPermission Permission { get; }

    public bool Allows { get; }

    /// <summary>Empty for any.</summary>
    public ImmutableArray<string> Methods => _methods;

    /// <exception cref="RegexMatchTimeoutException">A pattern timed out, so the result is unknown.</exception>
    public bool Matches(PermissionRequest request) =>
        (_methods.IsEmpty || _methods.Contains(request.Method))
        && (_path is null || MatchesPath(_path, request.Paths))
        && _headers.All(h => Allows
            ? request.Header(h.Name).All(h.Holds)
            : request.Header(h.Name).Any(h.Holds) || request.Members(h.Name).Any(h.Holds))
        && HasAny(_tokens, request)
        && HasAny(_commonTokens, request);

    /// <summary><see cref="Matches"/> apart from the method, for a request whose headers and tokens are unknown.</summary>
    /// <returns>Null if it cannot match; otherwise the conditions on which a match still depends.</returns>
    /// <exception cref="RegexMatchTimeoutException">A pattern took too long.</exception>
    public RequestCondition[]? Remaining(PartialRequest request)
    {
        var path = _path is null ? true
            : request.IsPrefix ? _path.MatchesAll(request.Path)
            : MatchesPath(_path, PathReadings.Decoded(request.Path));
        if (path == false)
        {
            return null;
        }

        RequestCondition[] paths = path == true ? [] : [new("path", Allows, (_http!.PathExact, _http.PathPrefix, _http.PathRegex))];
        return
        [
            .. paths,
            .. (_http?.Header ?? []).Select(h => new RequestCondition($"header {h.Name}", Allows, h)),
            .. new[] { _tokens, _commonTokens }.Where(t => !t.IsEmpty).Select(t => new RequestCondition("JWT", Allows, Describe(t))),
        ];

        static string Describe(ImmutableArray<IntentionJwtProvider> tokens) =>
            JsonSerializer.Serialize(new IntentionJwt { Providers = tokens }, ConfigEntryJson.Default.IntentionJwt);
    }

    private bool MatchesPath(PathMatcher rule, IReadOnlyList<string> paths)
    {
        var couldBeAnyPath = paths.Count > PathReadings.Limit;
        if (couldBeAnyPath)
        {
            return !Allows || rule.MatchesAll("/") == true;
        }

        return Allows ? rule.Matches(paths[0]) && paths.Skip(1).All(rule.MatchesDecoded) : paths.Any(rule.MatchesDecoded);
    }

    private bool HasAny(ImmutableArray<IntentionJwtProvider> tokens, PermissionRequest request) => tokens.IsEmpty || tokens.Any(t => Has(t, request.Tokens(t.Name)));

    /// <summary>Fails closed: an invalid token's claims are unknown, so it matches a deny permission.</summary>
    private bool Has(IntentionJwtProvider wanted, TokenReading reading) =>
        reading.Token is { } token ? wanted.VerifyClaims.All(claim => Holds(claim, token)) : reading.IsPresent && !Allows;

    /// <summary>Fails closed too: a claim that the issuer left out or cut short may have the value that a deny permission names.</summary>
    private bool Holds(ClaimMatch claim, VerifiedJwt token) =>
        ClaimMatches(token.Find(claim.Path), claim.Value)
        || (!Allows && claim.Path is [var name, ..] && IncompleteClaims.Evidence(token, name) is not null);

    private static bool ClaimMatches(JsonElement? claim, string value) => claim is { } found && found.ValueKind switch
    {
        JsonValueKind.String => found.ValueEquals(value),
        JsonValueKind.Array => found.EnumerateArray().Any(one => one.ValueKind == JsonValueKind.String && one.ValueEquals(value)),
        _ => false,
    };

    private static Func<string?, bool> HeaderTest(HeaderMatch match)
    {
        var text = TextMatcher.Of(match.Exact, match.Prefix, match.Suffix, match.Contains, match.Regex, match.IgnoreCase);
        return value => (value is not null && text.Matches(value)) != match.Invert;
    }
}
