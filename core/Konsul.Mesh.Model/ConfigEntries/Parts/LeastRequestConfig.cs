namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>Settings for the least_request policy.</summary>
public sealed record LeastRequestConfig
{
    /// <summary>Sets how many random instances are compared for each request. More than 100 counts as 100.</summary>
    /// <field default="`2`"/>
    public int ChoiceCount { get; init; }
}
