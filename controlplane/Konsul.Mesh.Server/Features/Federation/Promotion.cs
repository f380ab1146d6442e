using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Authorization;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Kv;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>Makes this secondary datacenter the primary, if that is safe. <see cref="RootRole"/> then gives it a primary's root.</summary>
internal sealed class Promotion(ReplicatedState state, DatacenterLinks links, ClusterSecurity security, TimeProvider time)
{
    /// <returns>Objections that an operator may override.</returns>
    /// <exception cref="ApiException">409 for an objection that cannot be overridden.</exception>
    public async Task<List<string>> CheckAsync(string from, CancellationToken cancellation)
    {
        await state.BarrierAsync(cancellation);
        var others = await links.Statuses.QueryAllAsync("", cancellation);
        var (own, primary) = (links.Role.Own, links.Role.Latest.Name);
        if (primary != from || primary == own)
            throw Refused(primary == own ? $"{own} is already the primary" : $"the primary is {primary}, not {DisplayText.Of(from)}");
        if (links.Role.Source != from)
            throw Refused($"{own} has not caught up with the previous failover yet");
        var witnesses = others.Where(o => o.Name == from ? o.Responds : o.Status?.Reaches.Contains(from) == true)
            .Select(o => o.Name == from ? own : o.Name)
                .Concat(links.Directory.Find(from) is { IsReachable: true } ? [own] : []).Distinct().ToList();
        if (witnesses.Count > 0)
            throw Refused(
                $"{from} still responds to {string.Join(", ", witnesses)}, and two primaries would diverge; stop its servers first");

        var (progress, risks) = (links.Replication.Progress, new List<string>());
        if (progress is not { HasSynced: true })
            risks.Add($"{own} has never finished replicating from {from}");
        foreach (var (name, _, status) in others.Where(o => o.Name != from))
        {
            if (status is null)
                risks.Add($"{name} is unreachable and may still use {from}");
            else if (status.Progress is { } theirs && theirs.Primary == from && IsAhead(theirs, progress))
                risks.Add($"{name} has replicated later changes, which this failover would undo; promote {name} instead");
        }

        var conflicts = GlobalKeys.AllCopies(state.View)
            .Where(c => state.View.Kv.Get(c.Key) is { } local && !local.Value.Span.SequenceEqual(c.Entry.Value.Span)).ToList();
        if (conflicts.Count > 0)
            risks.Add($"{conflicts.Count} local keys of {own} would be overwritten by global keys, such as {Shown(conflicts[0].Key)}");
        return risks;
    }

    /// <summary>The keys come first and can be written twice, so a failure in between only needs a retry.</summary>
    public async Task PromoteAsync(string from, CancellationToken cancellation)
    {
        var (view, claim) = (state.View, links.Role.Latest);
        var keys = GlobalKeys.AllCopies(view).SelectMany(
            IEnumerable<Command> (c) => [new KvSet { Key = c.Key, Value = c.Entry.Value, Flags = c.Entry.Flags }, GlobalKeys.Mark(c.Key)]);
        await state.ProposeInBatchesAsync(keys, WritePriority.Essential, cancellation);
        var record = FederationJson.Primary.Write(new PrimaryClaim(links.Role.Own, claim.Epoch + 1, from));
        Command[] commands = [record with { Cas = view.Kv.Get(record.Key)?.ModifyIndex ?? 0 }, .. CloseBootstrap(view)];
        var batch = new Batch { Commands = [.. commands], MinPriority = WritePriority.Essential };
        if (claim.Name != from || !await state.CheckAndSetAsync(batch, cancellation))
            throw Refused("another failover has just happened");
    }

    public static ApiException Refused(string reason) => new(409, $"Failover refused: {reason}");

    private static string Shown(string key) => DisplayText.Of(NamespacedKey.Split(key).Name);

    private static bool IsAhead(ReplicationProgress theirs, ReplicationProgress? ours) =>
        ours is not null && (theirs.RecordsIndex > ours.RecordsIndex || theirs.KeysIndex > ours.KeysIndex);

    /// <summary>
    /// Tokens are replicated, but not that the bootstrap has happened. Without this anyone could ask for a management token.
    /// </summary>
    private Command[] CloseBootstrap(StateView view)
    {
        if (!security.HasAcls || view.Acl.BootstrapIndex > 0)
            return [];
        var token = new AclToken { Id = $"{Guid.NewGuid()}", SecretId = $"{Guid.NewGuid()}", CreateTime = time.GetUtcNow() };
        return [new BootstrapAcl { Token = token }, new DeleteAcl { Kind = AclKind.Token, Id = token.Id }];
    }
}
