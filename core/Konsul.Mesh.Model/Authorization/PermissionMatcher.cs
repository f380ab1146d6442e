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
/// What an allow itself spells, such as the <c>%2F</c> in <c>/api/queues/%2F/</c>, is not interpreted.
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

    /// <param name="all">The permissions of its intention.</param>
    /// <exception cref="RegexMatchTimeoutException">A pattern timed out, so the result is unknown.</exception>
    public bool Matches(PermissionRequest request, ImmutableArray<PermissionMatcher> all) =>
        Accepts(request.Method)
        && (_path is null || MatchesPath(_path, request, all))
        && _headers.All(h => Allows
            ? request.Header(h.Name).All(h.Holds)
            : request.Header(h.Name).Any(h.Holds) || request.Members(h.Name).Any(h.Holds))
        && HasAny(_tokens, request)
        && HasAny(_commonTokens, request);

    /// <summary><see cref="Matches"/> apart from the method, for a request whose headers and tokens are unknown.</summary>
    /// <returns>Null if it cannot match; otherwise the conditions on which a match still depends.</returns>
    /// <exception cref="RegexMatchTimeoutException">A pattern took too long.</exception>
    public RequestCondition[]? Remaining(PartialRequest request, ImmutableArray<PermissionMatcher> all)
    {
        var path = PredictPath(request, all);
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

    private bool Accepts(string method) => _methods.IsEmpty || _methods.Contains(method);

    /// <returns>Null if the match depends on what is unknown about the request.</returns>
    private bool? PredictPath(PartialRequest request, ImmutableArray<PermissionMatcher> all)
    {
        if (_path is null)
        {
            return true;
        }

        if (request.IsPrefix)
        {
            return _path.MatchesAll(request.Path);
        }

        if (SpellsRedactedParameters(request.Path))
        {
            return null;
        }

        // A deny for some methods may keep an allow from matching an ambiguous path.
        var paths = PathReadings.Decoded(request.Path);
        var mayDependOnMethod = request.Method.Length == 0 && paths.Count > 1;
        var methods = mayDependOnMethod ? IntentionHttpMatch.KnownMethods.Add("") : [request.Method];
        var results = methods.Select(method => MatchesPath(_path, new PermissionRequest(method, paths), all)).Distinct().ToList();
        return results.Count == 1 ? results[0] : null;
    }

    /// <summary>A proxy reports /cart;jsessionid=1 as "/cart;", which does not show whether a rule names its parameters.</summary>
    private bool SpellsRedactedParameters(string path)
    {
        var isRedacted = path.EndsWith(';') || path.Contains(";/", StringComparison.Ordinal);
        var untilParameters = path[..(path.IndexOf(';') + 1)];
        return isRedacted && (_http!.PathExact + _http.PathPrefix).StartsWith(untilParameters, StringComparison.OrdinalIgnoreCase);
    }

    private bool MatchesPath(PathMatcher rule, PermissionRequest request, ImmutableArray<PermissionMatcher> all)
    {
        var paths = request.Paths;
        var couldBeAnyPath = paths.Count > PathReadings.Limit;
        if (couldBeAnyPath)
        {
            return !Allows || rule.MatchesAll("/") == true;
        }

        if (!Allows)
        {
            return MatchesAnyReading(rule, request);
        }

        return rule.Matches(paths[0]) && (paths.Skip(1).All(rule.MatchesDecoded) || AllowsAsSpelled(rule, request, all));
    }

    /// <summary>A literal path is also compiled fully decoded. A pattern is not, so it needs the readings that keep an escape.</summary>
    private static bool MatchesAnyReading(PathMatcher rule, PermissionRequest request)
    {
        var needsEscapes = rule.IsPattern && request.Paths.Count > 1;
        return request.Paths.Any(path => rule.MatchesDecoded(path) || rule.MatchesRespelled(path))
            || (needsEscapes && request.Readings.Any(rule.MatchesReading));
    }

    /// <summary>Whether the path leaves the rule only by the rule's own spelling, and hides nothing from a deny.</summary>
    private static bool AllowsAsSpelled(PathMatcher rule, PermissionRequest request, ImmutableArray<PermissionMatcher> all)
    {
        var spelled = rule.SpelledReadings(request.Paths[0]).Select(reading => new PathReading(reading.Path)).ToList();
        return spelled.Count > 0 && !all.Any(other => other.DeniesOnlyAReading(request, spelled));
    }

    /// <summary>
    /// If a deny matches the path as it is written, the author has seen the overlap, and the order of the permissions decides. If it
    /// matches only another reading, it holds wherever it stands. Its headers and tokens are taken to match, which fails closed.
    /// </summary>
    private bool DeniesOnlyAReading(PermissionRequest request, List<PathReading> spelled)
    {
        if (Allows || !Accepts(request.Method) || _path is null || _path.Matches(request.Paths[0]))
        {
            return false;
        }

        return MatchesAnyReading(_path, request) || spelled.Exists(_path.MatchesReading);
    }

    private bool HasAny(ImmutableArray<IntentionJwtProvider> tokens, PermissionRequest request) =>
        tokens.IsEmpty || tokens.Any(t => Has(t, request.Tokens(t.Name)));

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
