namespace Konsul.Mesh.Contracts.Proxies;

/// <summary>A client, or a group of clients, that a rate limit rejects.</summary>
public sealed record RateLimitedKey
{
    /// <summary>These are the key's parts. Values that clients supply are hashed.</summary>
    public IReadOnlyList<string> Key { get; set; } = [];

    /// <summary>This many of its requests were rejected.</summary>
    public long Refused { get; set; }
}
