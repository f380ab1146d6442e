using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.Kv;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Http.Blocking;
using Konsul.Mesh.Api.InFlight;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Transactions;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Server.Features.Transactions;

/// <summary><c>/v1/txn</c>: up to 128 operations, applied atomically. A read-only transaction is served without a log entry.</summary>
internal sealed class TxnEndpoints(ReplicatedState state, BlockingQueries queries, ApiSettings settings, ValueLimits limits) : IEndpoints
{
    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/txn") { MaxBody = limits.TransactionBody, Namespaced = true, HasGlobalKeys = true }
            .Put(RouteRule.Handler, RunAsync),
    ];

    private async Task RunAsync(ApiContext context)
    {
        var body = await context.BodyAsync();
        var bodies = TransactionRequest.Shape.DecodeList(body.Span, Transaction.MaxOperations, TooMany);
        var transaction = new Transaction { Operations = [.. bodies.Select(b => TxnTranslator.Translate(b, context.Namespace, settings.Datacenter))] };
        if (transaction.Operations.FirstOrDefault(o => o.Value.Length > limits.Value) is { } large)
            throw TooLarge(large.Value.Length);
        ValueLimits.CheckGlobal(context, body.Length);
        var view = await context.Access.ReadViewAsync(state, context.Aborted);
        var refusals = TransactionPermissions.Refusals(context.Access, view.Catalog, transaction);
        if (!refusals.IsEmpty)
        {
            var refusal = context.JsonBody(w => TransactionResponse.Steps(w, null, refusals, context.Sees));
            await context.JsonAsync(refusal, StatusCodes.Status409Conflict);
            return;
        }

        await context.Memory.ReserveResultAsync(TreeResults(view, transaction) * RequestMemory.BytesPerResult);
        var written = transaction.Operations.Where(o => context.IsGlobal && o is { Subject: TxnSubject.Key, IsRead: false, Key.Length: > 0 });
        var marks = written.Select(o => GlobalKeys.Mark(o.Key)).ToList();
        var result = transaction.Operations.All(o => o.IsRead)
            ? await ReadAsync(context, transaction)
            : await state.TryWriteAsync(context.Access, transaction, context.Aborted, Tombstones.Add);
        if (!result.Success && result.Errors.IsEmpty)
            throw ApiException.Failed(result.Reason);
        await state.ProposeInBatchesAsync(result.Success ? marks : [], WritePriority.Essential, context.Aborted);
        var seen = result.Results.Where(r => TransactionPermissions.Sees(context.Sees, r)).ToList();
        await context.JsonAsync(
            context.JsonBody(w => TransactionResponse.Steps(w, seen, result.Errors, context.Sees)),
            result.Success ? StatusCodes.Status200OK : StatusCodes.Status409Conflict);
    }

    /// <summary>How many keys the transaction's <c>get-tree</c> operations will list. Values are read only as they are sent.</summary>
    private static long TreeResults(StateView view, Transaction transaction) => transaction.Operations
        .Where(o => o.Verb == TxnVerb.GetTree && NamespacedKey.IsWhole(o.Key)).SelectMany(o => view.Kv.Keys(o.Key))
        .Take(Transaction.MaxResults).Count();

    private async Task<ApplyResult> ReadAsync(ApiContext context, Transaction transaction)
    {
        var view = await queries.ViewAsync(context);
        context.SetReadHeaders(view.Index);
        return StateStore.Read(view, transaction);
    }

    private ApiException TooLarge(int bytes) =>
        new(StatusCodes.Status413PayloadTooLarge, $"A value is too large ({bytes} > {limits.Value} bytes)");

    private static ApiException TooMany(int count) => new(
        StatusCodes.Status413PayloadTooLarge, $"Transaction contains too many operations ({count} > {Transaction.MaxOperations})");
}
