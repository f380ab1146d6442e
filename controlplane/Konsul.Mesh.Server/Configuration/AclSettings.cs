namespace Konsul.Mesh.Server.Configuration;

/// <summary>How this server takes ACLs.</summary>
internal sealed record AclSettings
{
    public bool Enabled { get; init; }

    /// <summary>Whether what no rule speaks of is allowed.</summary>
    public bool AllowsByDefault { get; init; }

    /// <summary>The secret of a management token that there has to be; null: the first one is made by <c>/v1/acl/bootstrap</c>.</summary>
    public string? InitialToken { get; init; }
}
