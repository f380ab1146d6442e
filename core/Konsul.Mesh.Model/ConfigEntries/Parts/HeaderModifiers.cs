using System.Collections.Immutable;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>Edits of headers: remove, then set, then add.</summary>
public sealed record HeaderModifiers
{
    /// <summary>Framing and hop-by-hop headers. Editing them would allow request smuggling.</summary>
    private static readonly HashSet<string> Framing = new(StringComparer.OrdinalIgnoreCase)
    {
        "connection", "content-length", "keep-alive", "te", "trailer", "transfer-encoding", "upgrade",
    };

    /// <summary>Adds a value to each named header, and keeps its other values. It applies after <c>Remove</c> and <c>Set</c>.</summary>
    public ImmutableSortedDictionary<string, string> Add { get; init => field = value ?? field; } =
        ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>Replaces the values of each named header. It applies after <c>Remove</c>.</summary>
    public ImmutableSortedDictionary<string, string> Set { get; init => field = value ?? field; } =
        ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>Lists the headers to remove.</summary>
    public ImmutableArray<string> Remove { get; init => field = value.IsDefault ? [] : value; } = [];

    public static bool IsEditable(string name) => !name.StartsWith(':') && !Framing.Contains(name);

    /// <summary>Both edits as one: where both name a header, the inner one, which is nearer to the instances, wins.</summary>
    public static HeaderModifiers? Join(HeaderModifiers? outer, HeaderModifiers? inner) => outer is null ? inner : inner is null ? outer : new HeaderModifiers
    {
        Add = outer.Add.SetItems(inner.Add),
        Set = outer.Set.SetItems(inner.Set),
        Remove = [.. outer.Remove.Union(inner.Remove)],
    };
}
