using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>Rules for some listeners of a gateway or, as a consumer route, for the calls of one namespace to a service.</summary>
public sealed record AttachedRoute : ConfigEntry, IAttachedEntry
{
    public const string KindWord = "attached-route";

    public override string Kind => KindWord;

    public ParentReference? Parent { get; init; }

    /// <summary>By name. Empty for a consumer route, which applies to the callers in the entry's namespace.</summary>
    public ImmutableArray<string> Listeners { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Exact names or "*.domain"; empty for all that a listener has.</summary>
    public ImmutableArray<string> Hostnames { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Between rules of equal precedence, the route whose value sorts first wins.</summary>
    public string Order { get; init => field = value ?? ""; } = "";

    public ImmutableArray<AttachedRule> Rules { get; init => field = value.IsDefault ? [] : value; } = [];

    public ImmutableArray<RouteBackend> Backends { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>The services that requests or their copies go to.</summary>
    public IEnumerable<string> Services() =>
        Rules.SelectMany(r => r.Splits.Select(s => s.Service).Append(r.Route?.Mirror?.Service)).OfType<string>().Distinct();
}
