using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Log;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Raft.Host;
using Konsul.Mesh.State.Cluster;

namespace Konsul.Mesh.Server.Features.Cluster;

/// <summary><c>/v1/operator/raft/*</c>: lists, removes and replaces servers, and transfers leadership.</summary>
/// <param name="forget">Removes a stopped server when the log is in etcd.</param>
internal sealed class RaftEndpoints(ReplicatedState state, Func<string, CancellationToken, Task> forget) : IEndpoints
{
    private static readonly RouteRule Operates = RouteRule.Write(AclResource.Operator);

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/operator/raft/configuration") { ServesWhileStarting = true }
            .Get(RouteRule.Read(AclResource.Operator), ConfigurationAsync),
        new ApiRoute("/v1/operator/raft/peer").Delete(Operates, RemoveAsync),
        new ApiRoute("/v1/operator/raft/replace-peer").Put(Operates, ReplaceAsync).Post(Operates, ReplaceAsync),
        new ApiRoute("/v1/operator/raft/transfer-leader").Post(Operates, TransferAsync).Put(Operates, TransferAsync),
        new ApiRoute("/v1/operator/keyring").Get(Operates, NoKeysAsync).Post(Operates, NoKeysAsync).Put(Operates, NoKeysAsync).Delete(Operates, NoKeysAsync),
    ];

    private IConsensus Consensus => state.Consensus ?? throw (state.HasLog
        ? ApiException.BadRequest("Raft operations are not available with --log etcd: etcd replicates the log")
        : ApiException.NoLeader());

    /// <summary>Matches Consul's response when it has no gossip key: clients treat 404 as "no keys".</summary>
    private static Task NoKeysAsync(ApiContext context) => throw ApiException.Failed(
        "keyring is empty: Konsul Mesh does not use gossip; servers communicate over TLS");

    private async Task ConfigurationAsync(ApiContext context)
    {
        var status = Consensus.Consensus;
        if (context.Read.Consistency != "stale")
        {
            await state.BarrierAsync(context.Aborted);
            var asked = Consensus.QueryLeaderAsync(context.Aborted);
            await RefusableAsync(asked);
            status = await asked;
        }

        var cluster = state.View.Cluster;
        await context.JsonAsync(w =>
        {
            w.WriteStartObject();
            w.WriteStartArray("Servers");
            foreach (var member in status.Members)
                Write(w, member, cluster.Server(ServerId.Format(member.Id)));
            w.WriteEndArray();

            // The initial membership has no log entry here; in Consul it has index 1.
            w.WriteNumber("Index", Math.Max(status.ConfigurationIndex, 1));
            w.WriteEndObject();
        });
    }

    private static void Write(Utf8JsonWriter w, MemberStatus member, ServerMember? known)
    {
        w.WriteStartObject();
        w.WriteString("ID", ServerId.Format(member.Id));
        w.WriteString("Node", known?.Name ?? "(unknown)");
        w.WriteString("Address", known?.RaftAddress ?? "");
        w.WriteBoolean("Leader", member.IsLeader);
        w.WriteString("ProtocolVersion", "3");
        w.WriteBoolean("Voter", member.IsVoter);
        w.WriteNumber("LastIndex", member.LastIndex);
        w.WriteEndObject();
    }

    private async Task RemoveAsync(ApiContext context)
    {
        var (id, address) = (context.Query.Value("id"), context.Query.Value("address"));
        if (id.Length == 0 == (address.Length == 0))
            throw ApiException.BadRequest("Must specify either ?id with the server's ID or ?address with IP:port of peer to remove");
        if (state.Consensus is null && state.HasLog)
        {
            await forget(id.Length > 0 ? id : ServerAt(address).Id, context.Aborted);
            await context.EmptyAsync();
            return;
        }

        var server = Id(id.Length > 0 ? id : ServerAt(address).Id);
        CheckKnown(server);
        await RefusableAsync(Consensus.RemoveAsync(server, context.Aborted));
        await context.EmptyAsync();
    }

    /// <summary>Not in Consul. Replaces a server atomically, so the number of voters never changes.</summary>
    private async Task ReplaceAsync(ApiContext context)
    {
        var (old, successor) = (Id(context.Query.Value("id")), Id(context.Query.Value("with")));
        if (old == successor)
            throw ApiException.BadRequest("A server cannot replace itself");
        CheckKnown(old);
        CheckKnown(successor);
        await RefusableAsync(Consensus.ReplaceAsync(old, successor, context.Aborted));
        await context.JsonAsync(WriteSuccess);
    }

    /// <summary>
    /// Removal is permanent, so reject unknown IDs. A server found only in the state is left over from an incomplete removal.
    /// </summary>
    private void CheckKnown(ulong server)
    {
        var id = ServerId.Format(server);
        if (!Consensus.Consensus.Members.Any(m => m.Id == server) && state.View.Cluster.Server(id) is null)
            throw ApiException.Failed($"id \"{id}\" was not found in the Raft configuration");
    }

    private async Task TransferAsync(ApiContext context)
    {
        var target = context.Query.Value("id") is { Length: > 0 } id ? Id(id) : 0;
        var members = Consensus.Consensus.Members;
        if (members.Any(m => m.IsLeader && m.Id == target))
            throw ApiException.Failed("cannot transfer leadership to itself");
        if (!members.Any(m => m.IsVoter && !m.IsLeader))
            throw ApiException.Failed("cannot find peer");
        await RefusableAsync(Consensus.TransferLeadershipAsync(target, context.Aborted));
        await context.JsonAsync(WriteSuccess);
    }

    private static void WriteSuccess(Utf8JsonWriter w)
    {
        w.WriteStartObject();
        w.WriteBoolean("Success", true);
        w.WriteEndObject();
    }

    private static ulong Id(string text) => ServerId.TryParse(text, out var id)
        ? id
        : throw ApiException.BadRequest($"Invalid id \"{JsonValues.Shown(text)}\": a server ID is 16 hexadecimal digits");

    private ServerMember ServerAt(string address) =>
        state.View.Cluster.Servers.FirstOrDefault(s => s.RaftAddress == address)
            ?? throw ApiException.Failed($"address \"{JsonValues.Shown(address)}\" was not found in the Raft configuration");

    private static async Task RefusableAsync(Task change)
    {
        try
        {
            await change;
        }
        catch (ConsensusRefusedException e)
        {
            throw ApiException.Failed(e.Message);
        }
    }
}
