using Google.Protobuf;
using Konsul.Mesh.Api.InFlight;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Etcd.Protocol;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Kv;
using Konsul.Mesh.State.Kv;
using static Konsul.Mesh.Etcd.Protocol.WatchCreateRequest.Types;

namespace Konsul.Mesh.Server.Features.EtcdGateway;

/// <summary>
/// Runs a JSON or gRPC watch, delivering each change once and in order. If its revision is compacted, its client is too slow or a snapshot
/// is restored, it is canceled with a revision to restart from. It also ends when its token loses access. A revision
/// whose events do not fit into one response counts as compacted.
/// </summary>
internal sealed class EtcdWatcher(ReplicatedState state, EtcdStore store, EtcdHistory history)
{
    /// <summary>Returns when the server cancels the watch.</summary>
    /// <param name="request">Its watch ID is echoed in every response.</param>
    /// <param name="send">Called with one response at a time.</param>
    /// <param name="stop">Ends the watch without a response.</param>
    public async Task RunAsync(WatchCreateRequest request, EtcdPrincipal principal, Func<WatchResponse, Task> send, CancellationToken stop)
    {
        var (range, ns) = (KeyRange.Of(request.Key, request.RangeEnd), principal.Namespace);
        principal.Require(range, AclAccess.Read);
        await state.BarrierAsync(stop);
        (var startIndex, KvView? keysAtStart) = KeysNow();
        var begin = (ulong)Math.Max(request.StartRevision, 0);
        var start = history.PositionOf(ns, ref begin, out _) ?? Unchanged(range, ns, begin);
        await send(CreateResponse(request, Math.Min(state.View.Index, begin - 1), r => r.Created = true));
        for (var position = start; position is { } at && await history.NextAsync(at, stop) is { } change; position = at + 1)
        {
            if (!principal.TryReauthorize())
            {
                await send(CreateResponse(request, change.Revision - 1, r =>
                    (r.Canceled, r.CancelReason) = (true, EtcdErrors.PermissionDenied)));
                return;
            }

            if (change.Revision < begin)
                continue;
            // Only earlier revisions need the keys of the start, which hold all that has since been deleted.
            keysAtStart = change.Revision <= startIndex ? keysAtStart : null;
            var events = change.Entries.Where(e => range.Holds((e.After ?? e.Before)!, ns) && !IsFiltered(request, e.After));
            if (keysAtStart is not null && events.Any(e => IsHidden(e.After) || (request.PrevKv && IsHidden(e.Before))))
            {
                await send(Compacted(request, startIndex, floor: startIndex));
                return;
            }

            var size = events.Sum(e => SizeOf(e.Before, e.After, request.PrevKv));
            if (size > principal.MaxResponseBytes)
            {
                await send(Compacted(request, change.Revision, floor: change.Revision));
                return;
            }

            if (size > 0)
            {
                using var lease = await principal.Memory.LeaseResultAsync(size, stop);
                using Transfer? transfer = lease is null ? null : principal.Memory.Exchange.AwaitClient(size);
                await send(CreateResponse(request, change.Revision, r => r.Events.AddRange(
                    events.Select(e => ToEvent(e.Before, e.After, request.PrevKv, change.Revision)))));
            }
        }

        // The history resumes after this revision. The client can read the current keys and watch from there.
        var next = 0UL;
        _ = history.PositionOf(ns, ref next, out var floor);
        await send(Compacted(request, next - 1, floor));

        // A value that was removed before the watch began needs write access. For other tokens, its revision counts as compacted.
        bool IsHidden(KvEntry? entry)
        {
            if (entry is null)
                return false;
            var key = NamespacedKey.Of(ns, entry.Key);
            var isCurrent = keysAtStart!.Get(key) is { } current && current.Value.Span.SequenceEqual(entry.Value.Span);
            return !isCurrent && !principal.Access.Allows(AclResource.Key, AclAccess.Write, key);
        }
    }

    private (ulong Index, KvView Keys) KeysNow()
    {
        var view = state.View;
        return (view.Index, view.Kv);
    }

    private static long SizeOf(KvEntry? before, KvEntry? after, bool previous) =>
        EtcdMessages.SizeOf((after ?? before)!, keysOnly: after is null)
        + (previous && before is not null ? EtcdMessages.SizeOf(before) : 0);

    private WatchResponse Compacted(WatchCreateRequest request, ulong revision, ulong floor) => CreateResponse(request, revision, r =>
    {
        (r.Canceled, r.CompactRevision) = (true, (long)floor + 1);
        r.CancelReason = EtcdErrors.Compacted().Status.Detail;
    });

    /// <summary>A watch may start before the history if its range has not changed since.</summary>
    private long? Unchanged(KeyRange range, string ns, ulong since)
    {
        var next = 0UL;
        var now = history.PositionOf(ns, ref next, out _);
        return range.LastChange(state.View.Kv, ns) < since ? now : null;
    }

    private static bool IsFiltered(WatchCreateRequest request, KvEntry? after) =>
        request.Filters.Contains(after is null ? FilterType.Nodelete : FilterType.Noput);

    private static Event ToEvent(KvEntry? before, KvEntry? after, bool previous, ulong revision) => new()
    {
        Type = after is null ? Event.Types.EventType.Delete : Event.Types.EventType.Put,
        Kv = after is not null
            ? EtcdMessages.Entry(after)
            : new KeyValue { Key = ByteString.CopyFromUtf8(before!.Key), ModRevision = (long)revision },
        PrevKv = previous && before is not null ? EtcdMessages.Entry(before) : null,
    };

    private WatchResponse CreateResponse(WatchCreateRequest request, ulong revision, Action<WatchResponse> fill)
    {
        var response = new WatchResponse { Header = store.Header(revision), WatchId = request.WatchId };
        fill(response);
        return response;
    }
}
