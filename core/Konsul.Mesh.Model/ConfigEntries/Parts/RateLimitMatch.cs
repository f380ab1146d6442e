using System.Collections.Immutable;
using Konsul.Mesh.Model.Headers;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>Selects the requests that a limit applies to. All given conditions must match.</summary>
public sealed record RateLimitMatch
{
    /// <summary>Matches this path exactly. Set at most one of the three path fields.</summary>
    public string PathExact { get; init => field = value ?? ""; } = "";

    /// <summary>Matches the paths that start with this text.</summary>
    public string PathPrefix { get; init => field = value ?? ""; } = "";

    /// <summary>Matches the paths that this regular expression matches as a whole.</summary>
    public string PathRegex { get; init => field = value ?? ""; } = "";

    /// <summary>Matches the requests that have one of these methods.</summary>
    /// <field default="any method" values="GET HEAD POST PUT PATCH DELETE OPTIONS CONNECT TRACE"/>
    public ImmutableArray<string> Methods { get; init => field = HttpMethodNames.Normalize(value); } = [];

    /// <summary>Lists tests of headers, which must all pass.</summary>
    public ImmutableArray<HeaderMatch> Header { get; init => field = value.IsDefault ? [] : value; } = [];

    public ServiceRouteHttpMatch AsRouteMatch() =>
        new() { PathExact = PathExact, PathPrefix = PathPrefix, PathRegex = PathRegex, Methods = Methods, Header = Header };
}
