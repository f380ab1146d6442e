using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.State.Authority;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>The primary datacenter's CA, as a secondary datacenter uses it. Calls fail with an <see cref="ApiException"/>.</summary>
internal interface IPrimaryCa
{
    /// <summary>The local, secondary datacenter.</summary>
    string Datacenter { get; }

    /// <summary>The primary datacenter.</summary>
    string Primary { get; }

    /// <summary>Fetches the trust domain and its roots.</summary>
    Task<PrimaryTrust> GetTrustAsync(CancellationToken cancellationToken);

    /// <summary>Has the primary cross-sign a root (DER) of the local datacenter.</summary>
    Task<CrossSignature> CrossSignAsync(ReadOnlyMemory<byte> root, CancellationToken cancellationToken);
}
