using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Api.Authorization;

/// <summary>Resolves a token's secret to a caller and its permissions. Called for every request; thread-safe.</summary>
public interface IAclResolver
{
    /// <summary>If false, everything is allowed and <c>/v1/acl</c> reports that ACLs are disabled.</summary>
    bool Enabled { get; }

    /// <summary>Whether access is allowed when no rule matches; true while ACLs are off.</summary>
    bool AllowsByDefault { get; }

    /// <summary>False until there is a management token.</summary>
    bool IsBootstrapped { get; }

    /// <summary>Null if the token is unknown, expired or deleted.</summary>
    /// <param name="secret">As presented; null or empty for the anonymous token.</param>
    AclCaller? Find(string? secret);

    /// <summary>If the token is unknown here, waits briefly until it has arrived or is known not to exist.</summary>
    /// <exception cref="Errors.ApiException">500: that cannot be known now.</exception>
    ValueTask CatchUpAsync(string secret, CancellationToken cancellation) => default;

    /// <summary>The catalog's node, which tells whether a name is a pod's.</summary>
    Node? FindNode(string name);
}
