namespace Konsul.Mesh.Discovery.Translation;

/// <summary>Which of a service's entries a chain follows.</summary>
internal enum ChainStart
{
    Router,

    /// <summary>All but the router, because the request has been routed.</summary>
    Backend,

    /// <summary>
    /// The same, unless they lead out of the service's namespace: a tenant could otherwise publish, through a shared gateway, a service
    /// for which it has no ReferenceGrant.
    /// </summary>
    GatewayBackend,
}
