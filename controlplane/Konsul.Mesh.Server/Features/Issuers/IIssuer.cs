namespace Konsul.Mesh.Server.Features.Issuers;

/// <summary>A source of intermediate CAs outside the mesh.</summary>
internal interface IIssuer
{
    IssuerKind Kind { get; }

    /// <summary>Names the source for operators. It holds no credential.</summary>
    string Description { get; }

    /// <summary>How long the issuer's credential lasts after a check has renewed it; null if checks renew none.</summary>
    TimeSpan? CredentialLifetime => null;

    /// <summary>The intermediate that the mesh should sign with, not yet validated; null if the active one is still right.</summary>
    /// <exception cref="IssuerException">The source cannot be read.</exception>
    Task<IssuerResponse?> FetchAsync(IssuerRequest request, CancellationToken cancellation);

    /// <summary>The mesh cannot use this result of <see cref="FetchAsync"/>, and will ask again.</summary>
    void OnRejected(IssuerResponse response)
    {
    }
}
