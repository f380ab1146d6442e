using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>
/// An <c>attached-route</c> entry holds the rules for some listeners of a gateway or, as a consumer route, for the calls of one namespace
/// to a service. The kind is an extension, and the Kubernetes controller writes it.
/// </summary>
public sealed record AttachedRoute : ConfigEntry, IAttachedEntry
{
    public const string KindWord = "attached-route";

    public override string Kind => KindWord;

    /// <summary>Identifies the gateway or service.</summary>
    /// <field default="required"/>
    public ParentReference? Parent { get; init; }

    /// <summary>
    /// Names the gateway's listeners that serve the route. It is empty in a consumer route, which applies to the callers in the entry's
    /// namespace.
    /// </summary>
    public ImmutableArray<string> Listeners { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Lists exact names, or wildcards such as <c>*.example.com</c>. It requires <c>Listeners</c>.</summary>
    /// <field default="all hosts of the listeners"/>
    public ImmutableArray<string> Hostnames { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Breaks ties. Between rules of equal precedence, the route whose value sorts first wins.</summary>
    public string Order { get; init => field = value ?? ""; } = "";

    /// <summary>Lists up to 1,000 rules, each with one match.</summary>
    /// <field default="required"/>
    public ImmutableArray<AttachedRule> Rules { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Says how the gateway calls the apps. It requires <c>Listeners</c>.</summary>
    public ImmutableArray<RouteBackend> Backends { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>The services that requests, their copies or their checks go to.</summary>
    public IEnumerable<string> Services() => Rules.SelectMany(rule => rule.Services()).Distinct();
}
