namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>A header that carries the token.</summary>
public sealed record JwtLocationHeader
{
    /// <summary>Names the header.</summary>
    /// <field default="required"/>
    public string Name { get; init => field = value ?? ""; } = "";

    /// <summary>Gives the text before the token, such as <c>Bearer</c>. Its case is ignored.</summary>
    public string ValuePrefix { get; init => field = value ?? ""; } = "";

    /// <summary>Keeps the header in the request that the app receives. Otherwise it is removed once the token is verified.</summary>
    public bool Forward { get; init; }
}
