using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Log;
using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.State.Authority;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>
/// On a secondary's leader, keeps the primary's roots in the trust bundle and has the local root cross-signed again when the primary's
/// active root changes. A retired root stays trusted until its last leaf expires, which leaves time for this.
/// </summary>
internal sealed class PrimaryRootsReplicator(ReplicatedState state, Func<IPrimaryCa?> current, TimeProvider time, ILogger log)
{
    public async Task FollowAsync(CancellationToken cancellationToken)
    {
        if (state.Log.Status.Role != LogRole.Leader || state.View.Ca is not { } ca || current() is not { } primary)
            return;
        var trust = await primary.GetTrustAsync(cancellationToken);
        if (trust.ClusterId != ca.ClusterId)
            throw ApiException.Failed(
                $"datacenter {primary.Datacenter} has a different trust domain: a secondary datacenter must start with empty data "
                + $"directories");

        // The new roots are stored first: a promoted primary signs nothing until every datacenter trusts its root.
        var own = ca.Roots.Where(r => r.Datacenter is null).ToList();
        var theirs = trust.ToRoots(primary.Primary, time.GetUtcNow()).Select(r => ca.Roots.FirstOrDefault(known => known.Id == r.Id) ?? r);
        List<CaRoot> roots = [.. own.UnionBy(theirs, r => r.Id)];
        if (roots.Count == ca.Roots.Length && roots.TrueForAll(ca.Roots.Contains))
        {
            var stale =
                own.FindAll(r => r.RotatedOutAt is null && r.CrossSigned?.IssuerId != trust.ActiveId && RootRole.IsSecondaryRoot(r));
            if (stale.Count == 0)
                return;
            foreach (var root in stale)
            {
                var signed = await primary.CrossSignAsync(root.Certificate, cancellationToken);
                roots[roots.IndexOf(root)] = root with { CrossSigned = signed };
            }
        }

        if (current()?.Primary != primary.Primary)
            return;
        await state.ProposeAsync(new SetRoots { Roots = [.. roots], Cas = ca.Index }, cancellationToken);
        log.LogInformation(
            "Trusting the CA roots of datacenter {Primary}: {Roots}",
            primary.Primary, string.Join(", ", roots.Where(r => r.Datacenter is not null).Select(r => r.Id)));
        await FollowAsync(cancellationToken);
    }
}
