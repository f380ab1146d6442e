using Grpc.Core;
using Konsul.Mesh.Etcd.Protocol;

namespace Konsul.Mesh.Server.Features.EtcdGateway;

/// <summary><c>etcdserverpb.KV</c>.</summary>
internal sealed class EtcdKvService(EtcdApi face, EtcdCaller caller) : KV.KVBase
{
    public override Task<RangeResponse> Range(RangeRequest request, ServerCallContext context) => caller.RunAsync(face.Keys.RangeAsync, request, context);

    public override Task<PutResponse> Put(PutRequest request, ServerCallContext context) => caller.RunAsync(face.Keys.PutAsync, request, context);

    public override Task<DeleteRangeResponse> DeleteRange(DeleteRangeRequest request, ServerCallContext context) =>
        caller.RunAsync(face.Keys.DeleteAsync, request, context);

    public override Task<TxnResponse> Txn(TxnRequest request, ServerCallContext context) => caller.RunAsync(face.Keys.TxnAsync, request, context);

    public override Task<CompactionResponse> Compact(CompactionRequest request, ServerCallContext context) =>
        caller.RunAsync(face.Keys.CompactAsync, request, context);
}
