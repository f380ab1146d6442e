using Google.Protobuf;
using Konsul.Mesh.Api.InFlight;
using Konsul.Mesh.Etcd.Protocol;
using Konsul.Mesh.Model.Kv;

namespace Konsul.Mesh.Server.Features.EtcdGateway;

/// <summary>Converts KV entries to etcd messages. Entries are immutable, so values are not copied.</summary>
internal static class EtcdMessages
{
    private static readonly Comparer<KvEntry> ByValue =
        Comparer<KvEntry>.Create(static (a, b) => a.Value.Span.SequenceCompareTo(b.Value.Span));

    public static KeyValue Entry(KvEntry entry, bool keysOnly = false) => new()
    {
        Key = ByteString.CopyFromUtf8(entry.Key),
        CreateRevision = (long)entry.CreateIndex,
        ModRevision = (long)entry.ModifyIndex,
        Version = entry.CreateIndex == 0 ? 0 : (long)entry.Version,
        Value = keysOnly ? ByteString.Empty : UnsafeByteOperations.UnsafeWrap(entry.Value),
        Lease = LeaseId.Of(entry.Session),
    };

    /// <summary>The memory that an entry takes in a response.</summary>
    public static long SizeOf(KvEntry entry, bool keysOnly = false) =>
        RequestMemory.BytesPerResult + entry.Key.Length + (keysOnly ? 0 : entry.Value.Length);

    /// <summary>The memory that the response to a range takes.</summary>
    public static long SizeOf(RangeRequest request, IEnumerable<KvEntry> all) => Shown(request, all).Sum(e => SizeOf(e, request.KeysOnly));

    /// <summary>A range response without its header.</summary>
    /// <param name="all">The keys of the range. Only those that the response shows are kept, unless it is sorted.</param>
    public static RangeResponse Range(RangeRequest request, IEnumerable<KvEntry> all)
    {
        var response = new RangeResponse { Count = all.Count() };
        response.More = request is { CountOnly: false, Limit: > 0 } && Matching(request, all).Skip(LimitOf(request)).Any();
        response.Kvs.AddRange(Shown(request, all).Select(e => Entry(e, request.KeysOnly)));
        return response;
    }

    private static IEnumerable<KvEntry> Shown(RangeRequest request, IEnumerable<KvEntry> all)
    {
        if (request.CountOnly)
            return [];

        var found = Matching(request, all);
        var sorted = request.SortTarget switch
        {
            RangeRequest.Types.SortTarget.Version => found.OrderBy(e => e.Version),
            RangeRequest.Types.SortTarget.Create => found.OrderBy(e => e.CreateIndex),
            RangeRequest.Types.SortTarget.Mod => found.OrderBy(e => e.ModifyIndex),
            RangeRequest.Types.SortTarget.Value => found.Order(ByValue),
            _ => found,
        };
        return (request.SortOrder == RangeRequest.Types.SortOrder.Descend ? sorted.Reverse() : sorted).Take(LimitOf(request));
    }

    private static IEnumerable<KvEntry> Matching(RangeRequest request, IEnumerable<KvEntry> all) => all.Where(e =>
        Within(e.ModifyIndex, request.MinModRevision, request.MaxModRevision)
        && Within(e.CreateIndex, request.MinCreateRevision, request.MaxCreateRevision));

    private static int LimitOf(RangeRequest request) => request.Limit is > 0 and < int.MaxValue ? (int)request.Limit : int.MaxValue;

    private static bool Within(ulong revision, long min, long max) => (min == 0 || (long)revision >= min) && (max == 0 || (long)revision <= max);
}
