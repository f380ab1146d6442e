namespace Konsul.Mesh.Server.Features.Issuers;

/// <summary>A source of intermediate CAs outside the mesh.</summary>
internal interface IIssuer
{
    IssuerKind Kind { get; }

    /// <summary>Names the source for operators. It holds no credential.</summary>
    string Description { get; }

    /// <summary>The intermediate that the mesh should sign with, not yet validated; null if the active one is still right.</summary>
    /// <exception cref="IssuerException">The source cannot be read.</exception>
    Task<IssuerResponse?> FetchAsync(IssuerRequest request, CancellationToken cancellation);
}
