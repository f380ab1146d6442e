using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Ca;
using Konsul.Mesh.Ca.Rotation;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Keys;
using Konsul.Mesh.State.Authority;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>
/// Repairs roots that were stored while a clock was ahead. A leader cannot tell that from its own clock being behind, so every repair
/// but the one that only extends a validity period waits for a steady clock.
/// </summary>
internal sealed class RootRepair(ReplicatedState state, CaManager authority, RootPublisher roots, Keyring keys, ILogger<RootRepair> log)
{
    /// <summary>No root is older than this, so an earlier time comes from a clock that has not been set.</summary>
    private static readonly DateTimeOffset EarliestPlausible = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <returns>Whether it changed the roots.</returns>
    public async Task<bool> TryRepairAsync(CaTable ca, RotationStatus status, CaSettings settings, CancellationToken cancellation)
    {
        var (now, horizon) = (status.Now, status.Now + ClockMonitor.Tolerance);
        if (now < EarliestPlausible || authority.Index != ca.Index)
            return false;

        var isFuture = status.Active.NotBefore > now;
        if (isFuture && authority.FallbackAt(now) is null)
            return await TryReissueAsync(ca, now, cancellation);
        if (!status.IsClockSteady)
            return false;

        var isGenerated = ca.Active.Name.StartsWith(AuthorityName.Root, StringComparison.Ordinal);
        if (status.Pending?.PublishedAt > horizon)
            await roots.AbortAsync(cancellation);
        else if (status.Active.NotBefore > horizon && status.Pending is null && isGenerated)
            await roots.PublishAsync(settings, "the active root is not valid yet", force: false, null, cancellation);
        else if (!isFuture && ca.Roots.FirstOrDefault(r => r.RotatedOutAt > horizon) is { } retired)
            await ReplaceAsync(ca, retired, RetiredNow(retired, status, settings), cancellation);
        else
            return false;
        return true;
    }

    private static CaRoot RetiredNow(CaRoot root, RotationStatus status, CaSettings settings) => root with
    {
        RotatedOutAt = status.Now,
        TrustedUntil = settings.PolicyFor(root).TrustUntil(status.Retired.First(r => r.Id == root.Id), status.Now),
    };

    private async Task<bool> TryReissueAsync(CaTable ca, DateTimeOffset now, CancellationToken cancellation)
    {
        // The dates of an imported CA, and of a secondary datacenter's root, were confirmed by another machine.
        if (ca.Active.Name != AuthorityName.Root)
            return false;
        var kek = keys.InUse(ca);
        using var signer = CertificateAuthority.Open(CaManager.Sealed(ca), kek.Bytes);
        var reissued = signer.Reissue(now, kek.Bytes);
        var id = RootDescription.FromDer(reissued.Certificate.Span).Id;
        var root = ca.Active with { Id = id, Certificate = reissued.Certificate, SealedKey = reissued.Key };
        await ReplaceAsync(ca, ca.Active, root, cancellation);
        log.LogWarning(
            "CA root {OldId} was not valid before {NotBefore:u}; reissued it with the same key as {RootId}. Check the servers' clocks",
            ca.Active.Id, signer.NotBefore, id);
        return true;
    }

    private async Task ReplaceAsync(CaTable ca, CaRoot old, CaRoot root, CancellationToken cancellation) =>
        await state.ProposeAsync(new SetRoots { Roots = ca.Roots.Replace(old, root), Cas = ca.Index }, cancellation);
}
