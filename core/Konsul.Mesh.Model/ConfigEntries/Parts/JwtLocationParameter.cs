namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>A query parameter or cookie that carries the token.</summary>
public sealed record JwtLocationParameter
{
    /// <summary>Names the query parameter or cookie.</summary>
    /// <field default="required"/>
    public string Name { get; init => field = value ?? ""; } = "";
}
