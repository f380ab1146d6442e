using System.Collections.Immutable;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>One match of an <see cref="AttachedRoute"/>.</summary>
public sealed record AttachedRule
{
    /// <summary>Ranks the rule. Among all rules for a host, the highest that matches wins.</summary>
    /// <field default="`0`"/>
    public long Precedence { get; init; }

    /// <summary>
    /// Holds the match and what is done to the request. Its <c>Destination</c> names no service or subset, because <c>Splits</c> does that.
    /// </summary>
    public ServiceRoute? Route { get; init; }

    /// <summary>
    /// Lists the services that get the requests, without subsets. It is empty exactly when the rule has a redirect or a direct response.
    /// </summary>
    public ImmutableArray<ServiceSplit> Splits { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Restricts who may send the requests, limits their size and compresses their responses, on a gateway only.</summary>
    public EdgePolicy? Edge { get; init; }

    public IEnumerable<string> Services()
    {
        var mirrors = Route?.AllMirrors().Select(mirror => mirror.Service) ?? [];
        var forwarded = Splits.Select(split => split.Service).Concat(mirrors);
        return Edge?.Authorizer is { } authorizer ? forwarded.Append(authorizer.Service) : forwarded;
    }
}
