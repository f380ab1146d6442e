using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using Konsul.Mesh.Ca;
using Konsul.Mesh.Ca.Import;
using Konsul.Mesh.Server.Configuration;

namespace Konsul.Mesh.Server.Features.Issuers;

/// <summary>
/// Has Vault's PKI engine sign an intermediate for a key that is generated here: when the active one is due, or when the engine has another
/// CA than the one that signed it.
/// </summary>
internal sealed class VaultIssuer(VaultSettings settings) : IIssuer
{
    /// <summary>The share of its lifetime for which a rejected intermediate is offered again.</summary>
    private const double ReuseShare = 0.1;

    private readonly VaultLogin _login = new(settings);

    /// <summary>Kept because each signature creates a valid CA, which Vault stores. A retry every 30 s would pile up thousands.</summary>
    private volatile IssuerResponse? _rejected;

    public VaultSettings Settings => settings;

    public IssuerKind Kind => IssuerKind.Vault;

    public string Description => settings.ToString();

    public TimeSpan? CredentialLifetime => _login.TokenLifetime;

    private string[] Mount => settings.PkiPath.Trim('/').Split('/');

    private string PkiNamespace => settings.PkiNamespace.Length > 0 ? settings.PkiNamespace : settings.Namespace;

    public async Task<IssuerResponse?> FetchAsync(IssuerRequest request, CancellationToken cancellation)
    {
        using var vault = new VaultClient(settings);
        await _login.AuthenticateAsync(vault, cancellation);
        var parent = await ReadCaAsync(vault, cancellation);
        if (request.Active is { } active && active.ParentKeyId == parent.SigningKeyId)
        {
            if (!request.IsDue)
                return null;
            if (parent.NotAfter <= active.NotAfter)
                throw new IssuerException($"the CA of {settings.PkiPath} expires at {parent.NotAfter:u}, so no renewal could last longer");
        }

        if (Interlocked.Exchange(ref _rejected, null) is { } rejected && IsStillSuitable(rejected, parent, request))
            return await WithCurrentChainAsync(vault, rejected, cancellation);

        var intermediate = IntermediateRequest.Create(request.Key);
        var body = new JsonObject
        {
            ["csr"] = intermediate.CsrPem,
            ["common_name"] = intermediate.CommonName,
            ["exclude_cn_from_sans"] = true,
            ["uri_sans"] = $"spiffe://{request.TrustDomain}",
            ["max_path_length"] = 0,
            ["ttl"] = string.Create(CultureInfo.InvariantCulture, $"{(long)settings.IntermediateTtl.TotalSeconds}s"),
        };
        var response = await vault.SendAsync([.. Mount, "root", "sign-intermediate"], PkiNamespace, body, cancellation);
        var certificate = VaultClient.Find(response, "data", "certificate");
        var chain = VaultClient.Find(response, "data", "ca_chain") as JsonArray ?? [];
        return new IssuerResponse
        {
            Origin = "Vault's response",
            CertificatesPem = $"{certificate}\n{parent.Pem}\n{string.Join('\n', chain)}",
            KeyPem = intermediate.KeyPem,
        };
    }

    public void OnRejected(IssuerResponse response) => _rejected = response;

    private static bool IsStillSuitable(IssuerResponse rejected, RootDescription parent, IssuerRequest request)
    {
        try
        {
            using var certificate = X509Certificate2.CreateFromPem(rejected.CertificatesPem);
            var signed = RootDescription.FromDer(certificate.RawData);
            var isFresh = request.Now < signed.NotBefore + ((signed.NotAfter - signed.NotBefore) * ReuseShare);
            return isFresh && signed.Key == request.Key && rejected.CertificatesPem.Contains(parent.Pem, StringComparison.Ordinal);
        }
        catch (CryptographicException)
        {
            return false;
        }
    }

    /// <summary>The usual repair is to import the missing root into the engine, which completes its chain.</summary>
    private async Task<IssuerResponse> WithCurrentChainAsync(VaultClient vault, IssuerResponse rejected, CancellationToken cancellation)
    {
        var chain = await vault.SendAsync([.. Mount, "ca_chain"], PkiNamespace, null, cancellation);
        var isKnown = rejected.CertificatesPem.Contains(chain, StringComparison.Ordinal);
        return isKnown ? rejected : new IssuerResponse
        {
            Origin = rejected.Origin,
            CertificatesPem = $"{rejected.CertificatesPem}\n{chain}",
            KeyPem = rejected.KeyPem,
        };
    }

    /// <summary>The engine's default issuer.</summary>
    private async Task<RootDescription> ReadCaAsync(VaultClient vault, CancellationToken cancellation)
    {
        var pem = await vault.SendAsync([.. Mount, "ca", "pem"], PkiNamespace, null, cancellation);
        try
        {
            using var certificate = X509Certificate2.CreateFromPem(pem);
            return RootDescription.FromDer(certificate.RawData);
        }
        catch (CryptographicException)
        {
            throw new IssuerException($"the PKI engine at {settings.PkiPath} has no CA; generate or import one in Vault");
        }
    }
}
