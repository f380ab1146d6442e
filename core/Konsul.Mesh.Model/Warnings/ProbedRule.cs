using System.Collections.Immutable;
using System.Text.RegularExpressions;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Routing;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Model.Text.Patterns;

namespace Konsul.Mesh.Model.Warnings;

/// <summary>A rule of a router or an attached route, on which <see cref="ShadowedRules"/> tries paths.</summary>
/// <param name="splits">Empty for a router.</param>
internal sealed class ProbedRule(ServiceRoute route, EdgePolicy? edge, ImmutableArray<ServiceSplit> splits)
{
    private const string PathAlphabet = "x/abcdefghijklmnopqrstuvwyz0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ-._~%!$&'()*+,;=:@";

    public ServiceRouteHttpMatch Match { get; } = route.Match?.Http ?? new();

    public bool Forwards => route is { Redirect: null, Response: null };

    public bool ChecksClients => edge?.RestrictsAccess() == true;

    public bool IsRestricted => ChecksClients || route.Response is { StatusCode: 401 or 403 };

    public bool IsOpen => Forwards && !ChecksClients;

    /// <summary>Whether it matches on more than the path.</summary>
    public bool IsConditional => Match is not { Header.IsEmpty: true, QueryParam.IsEmpty: true, Methods.IsEmpty: true };

    /// <summary>As its author wrote it.</summary>
    public string WrittenPath => Match.LiteralPath() + Match.PathRegex is { Length: > 0 } path ? DisplayText.Of(path) : "/";

    /// <summary>A path that it is likely to match, and that no more specific rule is likely to be written for.</summary>
    public string Example => field ??= Match switch
    {
        { PathExact.Length: > 0 } => Match.PathExact,
        { PathRegex.Length: > 0 } => Pattern?.Example(PathAlphabet) is ['/', ..] path ? path : $"/{Pattern?.Example(PathAlphabet)}",
        _ => $"{Match.PathPrefix.TrimEnd('/')}/x",
    };

    /// <summary>The simulation needs far less time and memory to compile than the engine that proxies prefer.</summary>
    private NfaRegex? Pattern => field ??= Match.PathRegex.Length == 0
        ? null
        : PathPatterns.CompileForNormalized(Match.PathRegex, text => NfaRegex.Of(text, Match.CaseInsensitive, isWhole: true));

    private PathMatcher Literal => field ??= new(Match.PathExact, Match.PathPrefix, pattern: "", Match.CaseInsensitive);

    private ImmutableArray<ServiceSplit> Splits => splits;

    private EdgePolicy? Edge => edge;

    private HeaderModifiers? RequestHeaders => route.Destination?.RequestHeaders;

    private PathRule Rewrites => field ??= new(new RouteRule
    {
        Match = Match with { PathRegex = "", Header = [], QueryParam = [] },
        PrefixRewrite = route.Destination?.PrefixRewrite ?? "",
        PathRewrite = route.Destination?.PathRewrite ?? "",
        RegexRewrite = route.Destination?.RegexRewrite,
    });

    /// <param name="steps">Decreased by the work done.</param>
    /// <exception cref="RegexMatchTimeoutException">The steps ran out.</exception>
    public bool Matches(string path, ref long steps) => Pattern?.IsMatch(path, ref steps) ?? Literal.Matches(path);

    /// <summary>Whether it forwards without a kind of check that the other has, such as a password.</summary>
    public bool IsWeakerThan(ProbedRule other) => Forwards && (IsOpen
        || (other.Edge is { AllowedSources.IsEmpty: false } && edge!.AllowedSources.IsEmpty)
        || (other.Edge?.BasicAuth is not null && edge!.BasicAuth is null)
        || (other.Edge?.Authorizer is not null && edge!.Authorizer is null));

    /// <inheritdoc cref="PathRule.Rewrite"/>
    public string? Rewrite(string path) => Rewrites.Rewrite(path);

    /// <summary>Whether both send requests to one service, and the app cannot tell them apart by a header that they set.</summary>
    public bool SharesBackendWith(ProbedRule other) =>
        Splits.Any(own => other.Splits.Any(theirs => theirs.Service == own.Service))
        && (RequestHeaders?.Set.AsEnumerable() ?? []).SequenceEqual(other.RequestHeaders?.Set.AsEnumerable() ?? []);
}
