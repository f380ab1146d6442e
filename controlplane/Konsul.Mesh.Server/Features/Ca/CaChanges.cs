using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Ca;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Issuers;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>The changes of the signing CA that an operator can ask for, with and without an external issuer.</summary>
internal sealed class CaChanges(RootPublisher roots, IssuerChoice issuers, IssuerAdoption adoption, Func<IPrimaryCa?> primaryCa)
{
    /// <summary>Null in a secondary datacenter, whose root the primary signs.</summary>
    private IIssuer? Issuer => primaryCa() is null ? issuers.Current : null;

    /// <summary>Replaces the key: with a new intermediate if there is an issuer, and otherwise with a generated root.</summary>
    /// <returns>The ID of the published root.</returns>
    public async Task<string> RotateAsync(CaSettings settings, string reason, bool force, CancellationToken cancellation)
    {
        switch (Issuer)
        {
            case VaultIssuer vault:
                var next = await FetchAsync(vault, settings, isForced: true, failureStatus: 502, cancellation);
                return await adoption.PublishAsync(next!, settings, reason, cancellation);
            case { } files:
                throw new ApiException(
                    409,
                    $"The CA follows {files.Description}: renew those files to rotate it. "
                    + "To sign with a generated root until then, run konsulctl ca rotate --generate");
            case null when primaryCa() is null && issuers.HasIssuer:
                throw new ApiException(
                    409,
                    "The CA follows an issuer that this server's options do not name. "
                    + "To stop following it, run konsulctl ca rotate --generate");
            default:
                return await roots.PublishAsync(settings, reason, force, null, cancellation);
        }
    }

    /// <summary>Rotates to a generated root. An issuer that is still configured replaces it as soon as it delivers again.</summary>
    public async Task<string> GenerateAsync(CaSettings settings, bool force, CancellationToken cancellation)
    {
        var id = await roots.PublishAsync(settings, "an operator asked for a generated root", force, null, cancellation);
        if (issuers.Current is null)
            await issuers.ClearStatusAsync(cancellation);
        return id;
    }

    public async Task ImportAsync(SealedRoot imported, CaSettings settings, bool force, CancellationToken cancellation)
    {
        if (Issuer is { } issuer)
            throw new ApiException(409, $"The CA follows {issuer.Description}, which would replace an imported CA");
        await roots.PublishAsync(settings, "the configuration brought a root", force, imported, cancellation);
        await issuers.ClearStatusAsync(cancellation);
    }

    /// <summary>Stores the settings only if Vault accepts them, and then rotates unless the active CA is already from that Vault.</summary>
    /// <param name="isForced">Rotates in any case.</param>
    public async Task UseVaultAsync(VaultSettings vault, CaSettings settings, bool isForced, CancellationToken cancellation)
    {
        if (primaryCa() is { } primary)
            throw ApiException.BadRequest($"The vault provider can only be set in the primary datacenter, {primary.Primary}");
        RequireNoIssuerInOptions();
        var issuer = new VaultIssuer(vault);
        var next = await FetchAsync(issuer, settings, isForced, failureStatus: 400, cancellation);
        await issuers.StoreAsync(vault, cancellation);
        await issuers.ReportAsync(new IssuerStatus(issuer.Kind, issuer.Description, Problem: ""), cancellation);
        if (next is not null)
            await adoption.PublishAsync(next, settings, $"a new intermediate from {issuer.Description}", cancellation);
    }

    /// <param name="imported">Null for a generated root.</param>
    public async Task LeaveVaultAsync(SealedRoot? imported, CaSettings settings, bool force, CancellationToken cancellation)
    {
        RequireNoIssuerInOptions();
        await roots.PublishAsync(settings, "the provider changed to consul", force, imported, cancellation);
        await issuers.ForgetAsync(cancellation);
    }

    private void RequireNoIssuerInOptions()
    {
        if (issuers.FromOptions is { } issuer)
            throw new ApiException(409, $"The servers' options name the CA's issuer ({issuer.Description}); change it there");
    }

    private async Task<SealedRoot?> FetchAsync(
        VaultIssuer vault, CaSettings settings, bool isForced, int failureStatus, CancellationToken cancellation)
    {
        try
        {
            return await adoption.FetchNextAsync(vault, settings.Key, isForced, cancellation);
        }
        catch (IssuerException e)
        {
            throw new ApiException(failureStatus, $"Cannot get an intermediate from {vault.Description}: {e.Message}");
        }
    }
}
