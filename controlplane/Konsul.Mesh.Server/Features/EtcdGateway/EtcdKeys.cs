using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Etcd.Protocol;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Server.Features.EtcdGateway;

/// <summary>etcd's KV operations, for JSON and gRPC, on the same keys as <c>/v1/kv</c>.</summary>
internal sealed class EtcdKeys(ReplicatedState state, EtcdStore store, EtcdHistory history)
{
    public async Task<RangeResponse> RangeAsync(RangeRequest request, EtcdPrincipal principal, CancellationToken stop)
    {
        var range = KeyRange.Of(request.Key, request.RangeEnd);
        principal.Require(range, AclAccess.Read);
        if (!request.Serializable)
            await state.BarrierAsync(stop);
        var view = state.View;
        if (request.Revision > 0 && (ulong)request.Revision > view.Index)
            throw EtcdErrors.FutureRevision();
        if (request.Revision > 0 && range.LastChange(view.Kv, principal.Namespace) > (ulong)request.Revision)
            throw EtcdErrors.Compacted();
        var entries = range.Read(view.Kv, principal.Namespace);
        await principal.ReserveResponseAsync(EtcdMessages.SizeOf(request, entries));
        var response = EtcdMessages.Range(request, entries);
        response.Header = store.Header(view.Index);
        return response;
    }

    public async Task<PutResponse> PutAsync(PutRequest request, EtcdPrincipal principal, CancellationToken stop)
    {
        var done = await StepAsync(new RequestOp { RequestPut = request }, principal, stop);
        var response = done.Responses[0].ResponsePut;
        response.Header = done.Header;
        return response;
    }

    public async Task<DeleteRangeResponse> DeleteAsync(DeleteRangeRequest request, EtcdPrincipal principal, CancellationToken stop)
    {
        var done = await StepAsync(new RequestOp { RequestDeleteRange = request }, principal, stop);
        var response = done.Responses[0].ResponseDeleteRange;
        response.Header = done.Header;
        return response;
    }

    public Task<TxnResponse> TxnAsync(TxnRequest request, EtcdPrincipal principal, CancellationToken stop) =>
        store.RunAsync(request, principal, stop);

    /// <summary>Storage needs no compaction, so this only drops this server's watch history before the revision.</summary>
    public async Task<CompactionResponse> CompactAsync(CompactionRequest request, EtcdPrincipal principal, CancellationToken stop)
    {
        principal.Access.RequireBelow(AclResource.Key, AclAccess.Write, NamespacedKey.Of(principal.Namespace, ""));
        await state.BarrierAsync(stop);
        var now = state.View.Index;
        if (request.Revision < 0 || (ulong)request.Revision > now)
            throw EtcdErrors.FutureRevision();
        if (!history.Forget(principal.Namespace, (ulong)request.Revision))
            throw EtcdErrors.Compacted();
        return new CompactionResponse { Header = store.Header(now) };
    }

    private Task<TxnResponse> StepAsync(RequestOp step, EtcdPrincipal principal, CancellationToken stop) =>
        store.RunAsync(new TxnRequest { Success = { step } }, principal, stop);
}
