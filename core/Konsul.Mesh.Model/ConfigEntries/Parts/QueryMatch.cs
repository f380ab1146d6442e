namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>A test of one query parameter; exactly one form is given.</summary>
public sealed record QueryMatch
{
    /// <summary>Names the parameter. Set exactly one of <c>Present</c>, <c>Exact</c> and <c>Regex</c> with it.</summary>
    /// <field default="required"/>
    public string Name { get; init => field = value ?? ""; } = "";

    /// <summary>Matches if the query has the parameter, whatever its value.</summary>
    public bool Present { get; init; }

    /// <summary>Matches this value exactly.</summary>
    public string Exact { get; init => field = value ?? ""; } = "";

    /// <summary>Matches the values that this regular expression matches as a whole.</summary>
    public string Regex { get; init => field = value ?? ""; } = "";
}
