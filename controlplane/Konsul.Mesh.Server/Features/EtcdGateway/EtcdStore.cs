using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Etcd.Protocol;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Kv;
using Konsul.Mesh.Raft.Host.Cluster;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Kv;
using Konsul.Mesh.State.Transactions;

namespace Konsul.Mesh.Server.Features.EtcdGateway;

/// <summary>
/// Implements etcd transactions optimistically. Comparisons are evaluated here, and the proposed transaction checks that each compared key
/// is unchanged. On a conflict it fails atomically and is retried against the new state.
/// </summary>
internal sealed class EtcdStore(ReplicatedState state)
{
    private const int Attempts = 32;

    /// <summary>The KV value size limit, in bytes.</summary>
    private const int MaxValue = 512 * 1024;

    public async Task<TxnResponse> RunAsync(TxnRequest request, EtcdPrincipal principal, CancellationToken cancellationToken)
    {
        if (request.Compare.Any(c => !c.RangeEnd.IsEmpty))
            throw EtcdErrors.Invalid("compares on key ranges are not supported");
        principal.Require(request);
        RefuseDoubleWrites(request.Success);
        RefuseDoubleWrites(request.Failure);
        var ns = principal.Namespace;
        for (var attempt = 0; attempt < Attempts; attempt++)
        {
            await state.BarrierAsync(cancellationToken);
            var view = state.View;
            var succeeded = request.Compare.All(c => EtcdCondition.Holds(c, view.Kv.Get(Key(c))));
            var steps = succeeded ? request.Success : request.Failure;
            var seen = request.Compare.Select(Key).Concat(steps.Where(s => s.RequestPut is { IgnoreValue: true }).Select(s => KeyOf(s.RequestPut.Key)));
            var guards = seen.Distinct(StringComparer.Ordinal).Select(k => Guard(view.Kv, k)).ToList();
            var operations = new List<TxnOperation>(guards);
            var starts = new List<int>();
            foreach (var step in steps)
            {
                starts.Add(operations.Count);
                operations.AddRange(Operations(step, view.Kv, ns));
            }

            if (operations.Count > Transaction.MaxOperations)
                throw EtcdErrors.Invalid("etcdserver: too many operations in txn request");
            await principal.ReserveResponseAsync(steps.Sum(step => ResponseSize(step, view.Kv, ns)));
            var transaction = new Transaction { Operations = [.. operations] };
            var reads = operations.TrueForAll(o => o.IsRead);
            var result = reads
                ? StateStore.Read(view, transaction)
                : await state.TryWriteAsync(principal.Access, transaction, cancellationToken);
            if (result.Success)
            {
                var revision = reads ? view.Index : result.Index;
                var response = new TxnResponse { Header = Header(revision), Succeeded = succeeded };
                response.Responses.AddRange(steps.Select((step, i) => ToResponse(
                    step, (long)revision, [.. result.Results.Where(r => r.Operation == starts[i]).Select(r => r.Entry!).Where(e => e.CreateIndex > 0)])));
                return response;
            }

            if (result.Errors.IsEmpty || result.Errors.Any(e => e.Operation >= guards.Count))
                throw Refused(result);
        }

        throw EtcdErrors.Of(Grpc.Core.StatusCode.Unavailable, "etcdserver: the keys compared change too fast");

        string Key(Compare compare) => KeyOf(compare.Key);

        string KeyOf(Google.Protobuf.ByteString key) => NamespacedKey.Of(ns, KeyRange.Of(key).Start);
    }

    /// <summary>The revision is the state's index.</summary>
    public ResponseHeader Header(ulong revision) => new()
    {
        ClusterId = state.View.Ca is { } ca ? BitConverter.ToUInt64(ca.ClusterId.ToByteArray()) : 0,
        MemberId = (state.Consensus as ClusterNode)?.NodeId ?? 0,
        Revision = (long)revision,
        RaftTerm = state.Log.Status.Term,
    };

    /// <summary>A key can have only one value per revision.</summary>
    private static void RefuseDoubleWrites(IEnumerable<RequestOp> steps)
    {
        var written = steps.Where(s => s.RequestPut is not null).Select(s => KeyRange.Of(s.RequestPut.Key).Start).ToList();
        var deleted = steps.Where(s => s.RequestDeleteRange is not null).Select(s => KeyRange.Of(s.RequestDeleteRange.Key, s.RequestDeleteRange.RangeEnd)).ToList();
        if (written.Distinct(StringComparer.Ordinal).Count() < written.Count || written.Exists(k => deleted.Exists(d => d.Contains(k))))
            throw EtcdErrors.Invalid("etcdserver: duplicate key given in txn request");
    }

    /// <summary>As of the state before the transaction.</summary>
    private static long ResponseSize(RequestOp step, KvView kv, string ns) => step switch
    {
        { RequestRange: { } range } => EtcdMessages.SizeOf(range, KeyRange.Of(range.Key, range.RangeEnd).Read(kv, ns)),
        { RequestPut: { PrevKv: true } put } => KeyRange.Of(put.Key).Read(kv, ns).Sum(e => EtcdMessages.SizeOf(e)),
        { RequestDeleteRange: { PrevKv: true } deletion } =>
            KeyRange.Of(deletion.Key, deletion.RangeEnd).Read(kv, ns).Sum(e => EtcdMessages.SizeOf(e)),
        _ => 0,
    };

    /// <param name="found">The entries before the operation.</param>
    private static ResponseOp ToResponse(RequestOp step, long revision, List<KvEntry> found)
    {
        var header = new ResponseHeader { Revision = revision };
        if (step.RequestRange is { } range)
        {
            var response = EtcdMessages.Range(range, found);
            response.Header = header;
            return new ResponseOp { ResponseRange = response };
        }

        if (step.RequestPut is { } put)
            return new ResponseOp { ResponsePut = new PutResponse { Header = header, PrevKv = put.PrevKv && found is [var before] ? EtcdMessages.Entry(before) : null } };
        var deletion = new DeleteRangeResponse { Header = header, Deleted = found.Count };
        if (step.RequestDeleteRange.PrevKv)
            deletion.PrevKvs.AddRange(found.Select(e => EtcdMessages.Entry(e)));
        return new ResponseOp { ResponseDeleteRange = deletion };
    }

    private static Grpc.Core.RpcException Refused(ApplyResult result) => result.Reason.StartsWith("invalid session", StringComparison.Ordinal)
        ? EtcdErrors.LeaseNotFound()
        : EtcdErrors.Invalid(result.Reason);

    private static TxnOperation Guard(KvView kv, string key) => kv.Get(key) is { } entry
        ? Key(TxnVerb.CheckIndex, key) with { Index = entry.ModifyIndex }
        : Key(TxnVerb.CheckNotExists, key);

    /// <summary>Each write is preceded by a read of the previous values.</summary>
    private static TxnOperation[] Operations(RequestOp step, KvView kv, string ns) => step.RequestCase switch
    {
        RequestOp.RequestOneofCase.RequestRange => [Read(KeyRange.Of(step.RequestRange.Key, step.RequestRange.RangeEnd), ns)],
        RequestOp.RequestOneofCase.RequestDeleteRange => Deletion(KeyRange.Of(step.RequestDeleteRange.Key, step.RequestDeleteRange.RangeEnd), ns),
        RequestOp.RequestOneofCase.RequestPut => Put(step.RequestPut, kv, ns),
        RequestOp.RequestOneofCase.RequestTxn => throw EtcdErrors.Invalid("nested transactions are not supported"),
        _ => throw EtcdErrors.Invalid("an operation must be one of request_put, request_range and request_delete_range"),
    };

    private static TxnOperation Read(KeyRange range, string ns) => range.Kind == KeyRangeKind.Interval
        ? throw EtcdErrors.Invalid("a transaction can read or delete only a single key or a prefix")
        : Key(range.Kind == KeyRangeKind.One ? TxnVerb.GetOrEmpty : TxnVerb.GetTree, NamespacedKey.Of(ns, range.Start));

    private static TxnOperation[] Deletion(KeyRange range, string ns)
    {
        var read = Read(range, ns);
        return [read, Key(range.Kind == KeyRangeKind.One ? TxnVerb.Delete : TxnVerb.DeleteTree, read.Key)];
    }

    private static TxnOperation[] Put(PutRequest request, KvView kv, string ns)
    {
        if (request.Value.Length > MaxValue)
            throw EtcdErrors.Invalid("etcdserver: request is too large");
        if (request is { IgnoreValue: true, Value.IsEmpty: false })
            throw EtcdErrors.Invalid("etcdserver: value is provided");
        if (request is { IgnoreLease: true, Lease: not 0 })
            throw EtcdErrors.Invalid("etcdserver: lease is provided");
        var key = NamespacedKey.Of(ns, KeyRange.Of(request.Key).Start);
        var there = kv.Get(key);
        if (there is null && (request.IgnoreValue || request.IgnoreLease))
            throw EtcdErrors.Invalid("etcdserver: key not found");
        var (read, put) = (Key(TxnVerb.GetOrEmpty, key), Key(TxnVerb.Set, key) with { Value = request.IgnoreValue ? there!.Value : request.Value.Memory });
        if (request.Lease != 0)
            return [read, put with { Verb = TxnVerb.Attach, Session = LeaseId.ToSession(request.Lease) }];

        // Detach a lease, but leave a session's lock alone.
        return [read, !request.IgnoreLease && LeaseId.Of(there?.Session ?? "") != 0 ? put with { Verb = TxnVerb.Attach } : put];
    }

    private static TxnOperation Key(TxnVerb verb, string key) => new() { Subject = TxnSubject.Key, Verb = verb, Key = key };
}
