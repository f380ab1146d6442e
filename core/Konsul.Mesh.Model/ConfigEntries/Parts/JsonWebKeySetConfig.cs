namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>The JWKS source: either local or remote.</summary>
public sealed record JsonWebKeySetConfig
{
    /// <summary>Takes the keys from the entry or from a file.</summary>
    public LocalKeySet? Local { get; init; }

    /// <summary>Makes each proxy download the keys. Requests are rejected until its first download succeeds.</summary>
    public RemoteKeySet? Remote { get; init; }
}
