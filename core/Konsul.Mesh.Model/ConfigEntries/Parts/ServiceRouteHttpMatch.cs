using System.Collections.Immutable;
using Konsul.Mesh.Model.Headers;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>All given conditions must match. At most one of the three path fields may be set.</summary>
public sealed record ServiceRouteHttpMatch
{
    /// <summary>Matches this path exactly. Set at most one of the three path fields.</summary>
    public string PathExact { get; init => field = value ?? ""; } = "";

    /// <summary>Matches the paths that start with this text.</summary>
    public string PathPrefix { get; init => field = value ?? ""; } = "";

    /// <summary>Matches the paths that this regular expression matches as a whole.</summary>
    public string PathRegex { get; init => field = value ?? ""; } = "";

    /// <summary>Ignores case when the path is matched. It does not affect headers or the query.</summary>
    public bool CaseInsensitive { get; init; }

    /// <summary>Lists tests of headers, which must all pass. A repeated header is matched as its values joined by commas.</summary>
    public ImmutableArray<HeaderMatch> Header { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Lists tests of query parameters, which must all pass. A repeated parameter is matched by its first value.</summary>
    public ImmutableArray<QueryMatch> QueryParam { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Matches the requests that have one of these methods.</summary>
    /// <field default="any method" values="GET HEAD POST PUT PATCH DELETE OPTIONS CONNECT TRACE"/>
    public ImmutableArray<string> Methods { get; init => field = HttpMethodNames.Normalize(value); } = [];

    /// <summary>The exact path or else the prefix, which is what a prefix rewrite replaces. Empty if it has neither.</summary>
    public string LiteralPath() => PathExact.Length > 0 ? PathExact : PathPrefix;
}
