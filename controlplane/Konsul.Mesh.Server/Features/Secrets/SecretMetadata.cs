namespace Konsul.Mesh.Server.Features.Secrets;

/// <summary>Everything about a secret except its values. Not encrypted.</summary>
internal sealed record SecretMetadata(DateTimeOffset Created, DateTimeOffset Updated)
{
    public const int DefaultMaxVersions = 10;

    /// <summary>0 before the first value is written.</summary>
    public int Current { get; set; }

    /// <summary>0 for the default.</summary>
    public int MaxVersions { get; set; }

    public bool CasRequired { get; set; }

    public Dictionary<string, string> Custom { get; set; } = [];

    public SortedDictionary<int, SecretVersion> Versions { get; set; } = [];
}
