using System.Collections.Immutable;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>A direct response, sent without calling the service.</summary>
public sealed record ServiceRouteResponse
{
    /// <summary>Sets the status, from 200 to 599.</summary>
    /// <field default="required"/>
    public int StatusCode { get; init; }

    /// <summary>Sets the body.</summary>
    public string Body { get; init => field = value ?? ""; } = "";

    /// <summary>Sets headers of the response, by name.</summary>
    public ImmutableSortedDictionary<string, string> Headers { get; init => field = value ?? field; } =
        ImmutableSortedDictionary<string, string>.Empty;
}
