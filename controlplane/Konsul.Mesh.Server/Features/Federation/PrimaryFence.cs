using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Log;
using Konsul.Mesh.Server.Features.Snapshots;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Kv;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>
/// On the leader: records a failover that another datacenter has reported, and clears up the global keys of the previous role.
/// </summary>
internal sealed class PrimaryFence(ReplicatedState state, PrimaryRole role, string dataDirectory, ILogger log)
{
    public async Task ReconcileAsync(CancellationToken cancellation)
    {
        if (state.Log.Status.Role != LogRole.Leader)
            return;
        if (role.Latest is var claim && claim.Supersedes(role.Recorded))
        {
            await state.BarrierAsync(cancellation);
            if (claim.Supersedes(role.Recorded))
                await RecordAsync(claim, cancellation);
        }

        var view = state.View;
        var claimed = FederationJson.Primary.Read(view);
        if (role.Source is null)
        {
            var copies = GlobalKeys.AllCopies(view).Select(copy => new KvDelete { Key = GlobalKeys.CopyOf(copy.Key) });
            await state.ProposeInBatchesAsync(claimed?.Name == role.Own ? copies : [], cancellation);

            // The first deletion is a guard: the batch does nothing if the key has been written again.
            var orphans = GlobalKeys.Marked(view).Where(key => view.Kv.Get(key) is null).Take(128).SelectMany(
                IEnumerable<Command> (key) => [new KvDelete { Key = key, Cas = 0 }, new KvDelete { Key = GlobalKeys.Marks + key }]);
            if (orphans.ToList() is [_, ..] some)
                await state.CheckAndSetAsync(new Batch { Commands = [.. some] }, cancellation);
        }
    }

    private async Task RecordAsync(PrimaryClaim claim, CancellationToken cancellation)
    {
        if (role.Source is null && claim.Name != role.Own)
        {
            // Replication is about to overwrite whatever only this datacenter has.
            var path = Path.Combine(dataDirectory, $"fenced-{claim.Epoch}.snap");
            await SnapshotFiles.SaveAsync(state, path, cancellation);
            log.LogWarning(
                "Datacenter {Primary} has replaced this one as the primary. Changes that it never received are kept only in {Path}",
                claim.Name, path);
        }

        // Its former global keys stay as local ones.
        Command[] unmark = claim.Name == role.Own ? [] : [new KvDelete { Key = GlobalKeys.Marks, Recurse = true }];
        await state.ProposeAsync(new Batch { Commands = [FederationJson.Primary.Write(claim), .. unmark] }, cancellation);
        log.LogInformation("Datacenter {Primary} is the primary since failover {Epoch}", claim.Name, claim.Epoch);
    }
}
