namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>Certificates to trust; exactly one member is given.</summary>
public sealed record JwksTrustedCa
{
    /// <summary>Names a PEM file on the proxy's host.</summary>
    public string Filename { get; init => field = value ?? ""; } = "";

    /// <summary>Use one of the other three fields.</summary>
    /// <field mark="rejected"/>
    public string EnvironmentVariable { get; init => field = value ?? ""; } = "";

    /// <summary>Holds the certificates as PEM text.</summary>
    public string InlineString { get; init => field = value ?? ""; } = "";

    /// <summary>Holds the PEM text in base64.</summary>
    public string InlineBytes { get; init => field = value ?? ""; } = "";
}
