using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Ca;
using Konsul.Mesh.Ca.Import;
using Konsul.Mesh.Ca.Rotation;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Issuers;
using Konsul.Mesh.Server.Features.Keys;
using Konsul.Mesh.State.Authority;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>Gets an intermediate from an issuer, validates it like an import, and starts a rotation to it.</summary>
internal sealed class IssuerAdoption(ReplicatedState state, RootPublisher roots, Keyring keys, TimeProvider time)
{
    /// <summary>When a Vault is asked for the successor of a root: halfway between its adoption and its expiry.</summary>
    public static DateTimeOffset RenewAt(CaRoot root, IssuerTerm term) => root.CreatedAt + ((term.NotAfter - root.CreatedAt) / 2);

    /// <summary>The first CA of a new cluster.</summary>
    /// <exception cref="IssuerException">The issuer has no valid intermediate.</exception>
    public async Task<SealedRoot> FetchFirstAsync(
        IIssuer issuer, Guid clusterId, KeySpec key, KeyEncryptionKey kek, CancellationToken cancellation)
    {
        var response = await issuer.FetchAsync(new IssuerRequest(TrustDomain.ForCluster(clusterId), key, time.GetUtcNow()), cancellation);
        return Validate(issuer, response!, clusterId, kek);
    }

    /// <summary>The intermediate that should replace the active CA; null if that is still right. Changes no state.</summary>
    /// <param name="isForced">Asks for a new intermediate even if none is due.</param>
    /// <exception cref="IssuerException">The issuer failed, or its intermediate is invalid or worse than the active CA.</exception>
    /// <exception cref="ApiException">409: the cluster cannot start a rotation now.</exception>
    public async Task<SealedRoot?> FetchNextAsync(IIssuer issuer, KeySpec key, bool isForced, CancellationToken cancellation)
    {
        var ca = state.View.Ca ?? throw ApiException.Failed("The CA is not ready yet");
        RootPublisher.RequireNoRotation(ca);
        var active = IssuerTerm.Of(ca.Active.Certificate, ca.Active.SealedKey);
        var request = new IssuerRequest(TrustDomain.ForCluster(ca.ClusterId), key, time.GetUtcNow())
        {
            Active = isForced ? null : active,
            IsDue = active is not null && time.GetUtcNow() >= RenewAt(ca.Active, active),
        };
        if (await issuer.FetchAsync(request, cancellation) is not { } response)
            return null;

        var next = Validate(issuer, response, ca.ClusterId, keys.InUse(ca));
        var known = ca.Roots.FirstOrDefault(root => root.Datacenter is null && CaImport.IsSame(next, CaManager.Sealed(ca, root)));
        if (known is { Active: true })
            return null;
        var objection = known is null
            ? IssuerTerm.Of(next.Certificate, next.Key)!.WhyNotReplace(active, time.GetUtcNow())
            : "has already been replaced";
        if (objection is null)
            return next;

        issuer.OnRejected(response);
        throw new IssuerException($"the intermediate in {response.Origin} {objection}");
    }

    /// <summary>Starts the rotation to a result of <see cref="FetchNextAsync"/>, and returns the ID of its root.</summary>
    public async Task<string> PublishAsync(SealedRoot next, CaSettings settings, string reason, CancellationToken cancellation)
    {
        await MakeRoomAsync(cancellation);
        var activeExpiry = RootDescription.FromDer(state.View.Ca!.Active.Certificate.Span).NotAfter;
        var nextExpiry = RootDescription.FromDer(next.Certificate.Span).NotAfter;
        var now = time.GetUtcNow();

        // A proxy that never acknowledges must not delay the activation until either CA has expired.
        TimeSpan[] limits = [settings.PublishWait, (activeExpiry - now) / 4, (nextExpiry - now) / 4];
        var wait = TimeSpan.FromTicks(Math.Max(limits.Min().Ticks, 0));
        var canCrossSign = activeExpiry - now > LeafPolicy.MinLifetime;
        return await roots.PublishAsync(settings with { PublishWait = wait }, reason, force: !canCrossSign, next, cancellation);
    }

    /// <summary>
    /// Drops the oldest retired root from a full trust bundle, because the active CA may expire before any of them is due. Only a proxy
    /// that has missed all later rotations still has a leaf from it, and that proxy cannot verify its peers anyway.
    /// </summary>
    private async Task MakeRoomAsync(CancellationToken cancellation)
    {
        var ca = state.View.Ca!;
        var renewedBefore = time.GetUtcNow() - (2 * RenewalSchedule.RootSpread);
        var oldest = ca.Roots.Where(root => root.RotatedOutAt < renewedBefore).MinBy(root => root.RotatedOutAt);
        if (ca.Roots.Length < RotationPlanner.MaxRoots || oldest is null)
            return;

        var kept = ca.Roots.Remove(oldest)
            .Select(root => root.CrossSigned?.IssuerId == oldest.Id ? root with { CrossSigned = null } : root);
        await state.ProposeAsync(new SetRoots { Roots = [.. kept], Cas = ca.Index }, cancellation);
    }

    private SealedRoot Validate(IIssuer issuer, IssuerResponse response, Guid clusterId, KeyEncryptionKey kek)
    {
        try
        {
            var names = new ImportNames(Certificate: response.Origin, Key: "--ca-issuer-key", Password: "--ca-issuer-password-file");
            return CaImport.Read(
                clusterId, response.CertificatesPem, response.KeyPem, response.Password, kek.Bytes, time.GetUtcNow(), isRenewed: true,
                names);
        }
        catch (FormatException e)
        {
            issuer.OnRejected(response);
            throw new IssuerException(e.Message.TrimEnd('.'));
        }
    }
}
