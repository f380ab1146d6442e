namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>The token's location in a request; set exactly one member.</summary>
public sealed record JwtLocation
{
    /// <summary>Reads the token from a header.</summary>
    public JwtLocationHeader? Header { get; init; }

    /// <summary>Reads the token from a query parameter.</summary>
    public JwtLocationParameter? QueryParam { get; init; }

    /// <summary>Reads the token from a cookie.</summary>
    public JwtLocationParameter? Cookie { get; init; }
}
