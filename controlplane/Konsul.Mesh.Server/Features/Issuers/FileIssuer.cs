using Konsul.Mesh.Server.Configuration;

namespace Konsul.Mesh.Server.Features.Issuers;

/// <summary>An intermediate in files that another program renews. They are polled, because a watch can miss a replaced mount.</summary>
internal sealed class FileIssuer(IssuerSettings settings) : IIssuer
{
    public IssuerKind Kind => IssuerKind.Files;

    public string Description => string.Join(", ", settings.CertificatePaths);

    public Task<IssuerResponse?> FetchAsync(IssuerRequest request, CancellationToken cancellation) => Task.FromResult<IssuerResponse?>(new()
    {
        Origin = "--ca-issuer-cert",
        CertificatesPem = string.Join('\n', settings.CertificatePaths.Select(LocalFiles.ReadCertificates)),
        KeyPem = LocalFiles.ReadText(settings.KeyFile),
        Password = settings.PasswordFile is { } path ? LocalFiles.ReadText(path).TrimEnd('\r', '\n') : "",
    });
}
