using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Api.Authorization;

/// <summary>From the secret that a request brings to who asks and what they may do. Any thread may ask, for every request.</summary>
internal interface IAclResolver
{
    /// <summary>False while ACLs are off: everybody may do everything, and <c>/v1/acl</c> answers that there is nothing.</summary>
    bool Enabled { get; }

    /// <summary>Whether what no rule speaks of is allowed; true while ACLs are off.</summary>
    bool AllowsByDefault { get; }

    /// <summary>False until there is a management token.</summary>
    bool IsBootstrapped { get; }

    /// <summary>Null when no token has that secret, or none any more: it has expired or was deleted.</summary>
    /// <param name="secret">As presented; null or empty for the anonymous token.</param>
    AclCaller? Find(string? secret);

    /// <summary>The catalog's node, which tells whether a name is a pod's.</summary>
    Node? FindNode(string name);
}
