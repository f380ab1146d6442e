using System.Security.Cryptography;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Ca;
using Konsul.Mesh.Ca.Import;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Keys;
using Konsul.Mesh.State.Authority;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>
/// Starts and aborts rotations: generates or imports the next root, has it cross-signed (in a secondary datacenter, by the primary) and
/// adds it to the trust bundle. Any server may do this; the log's compare-and-set picks the winner.
/// </summary>
internal sealed class RootPublisher(
    ReplicatedState state,
    CaManager authority,
    Keyring keys,
    Func<IPrimaryCa?> primaryCa,
    TimeProvider time,
    ILogger<RootPublisher> log)
{
    /// <summary>Validates an operator's CA and seals its key. Changes no state.</summary>
    /// <exception cref="ApiException">400 if it is unusable.</exception>
    public SealedRoot Import(CaTable ca, CaConfigRequest request)
    {
        var root = WithKek(ca, kek =>
            CaImport.Read(ca.ClusterId, request.RootCert, request.PrivateKey, request.PrivateKeyPassword, kek.Bytes, time.GetUtcNow()));
        return primaryCa() is not { } primary || root.Chain.IsEmpty
            ? root
            : throw ApiException.BadRequest($"An intermediate CA can only be imported in the primary datacenter, {primary.Primary}");
    }

    /// <summary>Starts a rotation and returns the id of the published root.</summary>
    /// <param name="settings">Lifetime and key of a generated root.</param>
    /// <param name="reason">Stored with the rotation and logged.</param>
    /// <param name="force">Continue if the next root cannot be cross-signed.</param>
    /// <param name="imported">The result of <see cref="Import"/>; null to generate a root.</param>
    /// <param name="cancellationToken">Stops waiting; the rotation may have started.</param>
    /// <exception cref="ApiException">409 if a rotation is in progress or a server cannot use the root, 500 without a leader.</exception>
    public async Task<string> PublishAsync(
        CaSettings settings, string reason, bool force, SealedRoot? imported, CancellationToken cancellationToken)
    {
        var ca = state.View.Ca ?? throw ApiException.Failed("The CA is not ready yet");
        RequireNoRotation(ca);
        var (now, primary) = (time.GetUtcNow(), primaryCa());
        var next = imported ?? WithKek(
            ca, kek => CertificateAuthority.CreateRoot(ca.ClusterId, kek.Bytes, now, settings.RootTtl, settings.Key, primary?.Datacenter));
        if (!SealedRoot.IsSealedWith(next.Certificate, next.Key, keys.InUse(ca).Bytes))
            throw new ApiException(409, "The key-encryption key was rotated during the import; retry");
        var description = RootDescription.FromDer(next.Certificate.Span);
        if (ca.Roots.Any(r => r.Id == description.Id))
            throw new ApiException(409, $"Root {description.Id} is already trusted");
        var root = new CaRoot
        {
            Id = description.Id,
            Name = description.Name,
            Certificate = next.Certificate,
            SealedKey = next.Key,
            Active = false,
            CrossSigned = await CrossSignAsync(ca, primary, next, force, now, cancellationToken),

            // Read again: generating an RSA key can take longer than the minimum publication time, which counts from here.
            CreatedAt = time.GetUtcNow(),
        };
        var publish =
            new PublishRoot { Root = root, WaitUntil = root.CreatedAt + settings.PublishWait, Reason = reason, Cas = ca.Revision };
        await state.ProposeAsync(publish, cancellationToken);
        log.LogInformation("Published CA root {RootId} ({Reason}); it becomes active by {Until:u}", root.Id, reason, publish.WaitUntil);
        return root.Id;
    }

    /// <summary>Aborts the pending rotation and returns the id of the root that it had published.</summary>
    /// <exception cref="ApiException">409 if none is pending.</exception>
    public async Task<string> AbortAsync(CancellationToken cancellationToken)
    {
        if (state.View.Ca is not { Rotation: { } rotation } ca)
            throw new ApiException(409, "No rotation is waiting for activation");
        await state.ProposeAsync(new AbandonRoot { RootId = rotation.RootId, Cas = ca.Revision }, cancellationToken);
        log.LogInformation("Aborted the rotation to CA root {RootId}", rotation.RootId);
        return rotation.RootId;
    }

    /// <exception cref="ApiException">409 if a root is waiting for its activation.</exception>
    public static void RequireNoRotation(CaTable ca)
    {
        if (ca.Rotation is { } other)
            throw new ApiException(409, $"A rotation is in progress: root {other.RootId} is waiting for activation");
    }

    private SealedRoot WithKek(CaTable ca, Func<KeyEncryptionKey, SealedRoot> seal)
    {
        try
        {
            return seal(keys.InUse(ca));
        }
        catch (FormatException e)
        {
            throw ApiException.BadRequest(e.Message);
        }
    }

    private async Task<CrossSignature?> CrossSignAsync(
        CaTable ca, IPrimaryCa? primary, SealedRoot next, bool force, DateTimeOffset now, CancellationToken cancellationToken)
    {
        try
        {
            if (primary is not null)
                return await primary.CrossSignAsync(next.Certificate, cancellationToken);
            var signer = authority.Authority;
            var issuer = RootDescription.FromDer(signer.Root.Certificate.Span).Id;
            if (issuer != ca.Active.Id && now >= RootDescription.FromDer(ca.Active.Certificate.Span).NotBefore)
                throw new CryptographicException("This server has not loaded the active root yet.");
            return signer.IsRenewedBy(next.Certificate) ? null : new CrossSignature(issuer, signer.CrossSign(next.Certificate, now));
        }
        catch (Exception e) when (!force && e is CryptographicException or ApiException)
        {
            throw new ApiException(
                409,
                $"Cannot cross-sign the new root: {e.Message} Set ForceWithoutCrossSigning to rotate anyway; "
                + "peers that lack the new root at its activation will then fail their handshakes.");
        }
        catch (Exception e) when (e is CryptographicException or ApiException)
        {
            log.LogWarning("Rotating the CA root without cross-signing: {Reason}", e.Message);
            return null;
        }
    }
}
