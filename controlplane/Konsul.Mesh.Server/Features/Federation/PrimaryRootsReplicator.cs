using Konsul.Mesh.Raft.Host;
using Konsul.Mesh.Server.Errors;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State.Authority;
using Konsul.Mesh.State.Commands;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>
/// While this server leads a secondary datacenter: keeps the primary's roots among the trusted ones, and has our own certified anew when another root
/// signs there. A root that has gone out of use there is trusted until its last leaf has lapsed, so there is time for it.
/// </summary>
internal sealed class PrimaryRootsReplicator(ReplicatedState state, PrimaryCaClient primary, TimeProvider time, ILogger log)
{
    public async Task FollowAsync(CancellationToken cancellationToken)
    {
        if (state.Log.Status.Role != LogRole.Leader || state.View.Ca is not { } ca)
            return;
        var trust = await primary.GetTrustAsync(cancellationToken).ConfigureAwait(false);
        if (trust.ClusterId != ca.ClusterId)
            throw ApiException.Failed(
                $"datacenter {primary.Datacenter} has a different trust domain: a secondary datacenter must start with empty data "
                + $"directories");
        var (issuer, roots) = (trust.ActiveId, new List<CaRoot>());
        foreach (var root in ca.Roots.Where(r => r.Datacenter is null))
        {
            roots.Add(root.RotatedOutAt is not null || root.CrossSigned?.IssuerId == issuer
                ? root
                : root with { CrossSigned = await primary.CrossSignAsync(root.Certificate, cancellationToken).ConfigureAwait(false) });
        }

        roots.AddRange(trust.ToRoots(primary.Primary, time.GetUtcNow()).Select(r => ca.Roots.FirstOrDefault(known => known.Id == r.Id) ?? r));
        if (roots.Count == ca.Roots.Length && roots.TrueForAll(ca.Roots.Contains))
            return;
        await state.ProposeAsync(new SetRoots { Roots = [.. roots], Cas = ca.Index }, cancellationToken).ConfigureAwait(false);
        log.LogInformation(
            "Trusting the CA roots of datacenter {Primary}: {Roots}",
            primary.Primary, string.Join(", ", roots.Where(r => r.Datacenter is not null).Select(r => r.Id)));
    }
}
