namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>Some of a service's instances.</summary>
public sealed record ServiceSubset
{
    /// <summary>Selects instances by an expression such as <c>Service.Meta.version == v1</c>.</summary>
    /// <field default="all instances"/>
    public string Filter { get; init => field = value ?? ""; } = "";

    /// <summary>Leaves out the instances whose checks have a warning, as well as the critical ones.</summary>
    public bool OnlyPassing { get; init; }
}
