using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.Kv;
using Konsul.Mesh.Proxy.NodeAgent.Cache;
using Konsul.Mesh.Proxy.NodeAgent.Local;
using Konsul.Mesh.Proxy.NodeAgent.Servers;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Kv;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.NodeAgent.Edge;

/// <summary>
/// KV without servers. The servers' own endpoint runs against a scratch store that holds the caller's cached keys and the queued writes,
/// so parameters, CAS and ACLs work as they do online.
/// </summary>
internal sealed class OfflineKv(
    WriteQueue queue, WatchCache cache, CacheFile file, TokenCache tokens, ServerClient servers, LocalApi api, TimeProvider time)
    : IOfflineSource, IDisposable
{
    private const int MaxValue = 512 * 1024;

    private static readonly BufferedResponse ListingTooLarge = BufferedResponse.Error(new ApiException(
        503, "The queued writes under this prefix are too large to list within the agent's memory limit. "
        + "List a longer prefix, or use ?keys and read them one at a time"));

    private readonly SemaphoreSlim _writing = new(1);

    /// <summary>A listing takes several times the size of its values while it is built.</summary>
    private readonly SemaphoreSlim _listing = new(1);

    /// <summary>How much of the queue one listing may hold.</summary>
    public long MaxListedBytes { get; set; } = long.MaxValue;

    public Task Changed => queue.Changed.Next;

    /// <summary>Whether a request must be served here: a write never overtakes the queue, nor a read the writes to its keys.</summary>
    public bool Intercepts(ClientRequest request, bool isWrite) => !servers.IsOnline
        || (isWrite ? !queue.Pending.IsEmpty : KvTarget.Parse(request.Target) is var key && queue.Pending.Exists(w => key.Covers(w.Key)));

    /// <summary>Locks, rollbacks and recursive deletes need the servers' state.</summary>
    public bool CanQueue(HttpContext http, ClientRequest request) => request.IsKv && http.Request.Method is "PUT" or "DELETE"
        && request.IsForDatacenter(tokens.Cluster?.Datacenter) && http.Request.ContentLength is null or <= MaxValue
        && !Array.Exists(["acquire", "release", "rollback", "recurse"], request.Query.Has);

    /// <summary>Gives a queue that is draining a moment to finish.</summary>
    public async Task WaitForDrainAsync(ClientRequest request, bool isWrite, CancellationToken cancellation)
    {
        var (started, limit) = (time.GetTimestamp(), TimeSpan.FromSeconds(2));
        while (Changed is var changed && servers.IsOnline && Intercepts(request, isWrite)
            && limit - time.GetElapsedTime(started) is { Ticks: > 0 } left)
            await Signal.WaitAsync([changed], left, time, cancellation);
    }

    public async Task WriteAsync(HttpContext http, ClientRequest request)
    {
        using var body = new MemoryStream();
        await http.Request.Body.CopyToAsync(body, http.RequestAborted);
        var (method, value, target) = (http.Request.Method, body.ToArray(), KvTarget.Parse(request.Target));
        var response = Intercepts(request, isWrite: true)
            ? null
            : await servers.SendAsync(
                new HttpMethod(method), request.Target, request.Token, value, ServerClient.Timeout, http.RequestAborted);
        if (response is null or { Status: >= 500 })
        {
            // If the server took it after all, the replay finds the same value.
            response = await QueueAsync(http, request, value, target);
            if (IsAccepted(response))
                http.Response.Headers["X-Konsul-Queued"] = "true";
        }
        else if (response.Status == 200)
        {
            // A client expects the keys that it has written to stay readable and writable during an outage.
            var entry = cache.Open(KvTarget.Of(target.Key), request.Token);
            tokens.Prefetch(request.Token);

            // A later offline write must expect this write's index. If that cannot be read now, the replay of a queued copy finds it.
            if (IsAccepted(response) && (await cache.RefreshAsync(entry, request.Token, http.RequestAborted)).IsTransient)
                await QueueAsync(http, request, value, target);
        }

        await response.WriteToAsync(http.Response);
    }

    public async Task<BufferedResponse?> ReadAsync(ClientRequest request, BufferedResponse? cached)
    {
        if (!request.IsKv || !IsPlain(request.Target))
            return null;
        var target = KvTarget.Parse(request.Target);
        var isQueued = queue.Pending.Exists(write => target.Covers(write.Key));
        if (!isQueued && cached is not null)
            return null;
        var known = Known(target, request.Token);
        if (!isQueued && !known.IsComplete)
            return null;
        var response = await (target.IsPrefix && !target.IsNamesOnly
            ? ListAsync(request, target, known)
            : InvokeAsync(request, "GET", [], target, known, needsValue: _ => !target.IsNamesOnly));
        return response.IsTransient && !ReferenceEquals(response, ListingTooLarge) ? null : response;
    }

    public void Dispose()
    {
        _writing.Dispose();
        _listing.Dispose();
    }

    private static bool IsAccepted(BufferedResponse response) => response.Status == 200 && response.Text.Trim() == "true";

    /// <summary>Only the values that the token may read are loaded, so others neither take memory nor cause a refusal.</summary>
    private async Task<BufferedResponse> ListAsync(
        ClientRequest request, KvTarget target, (Dictionary<string, KnownKey> Keys, bool IsComplete) known)
    {
        AclFilter sees;
        try
        {
            sees = RequestAccess.Of(await tokens.ResolveAsync(request.Token, CancellationToken.None), request.Token).Sees;
        }
        catch (ApiException e)
        {
            return BufferedResponse.Error(e);
        }

        if (queue.Pending.Where(write => target.Covers(write.Key) && sees.Key(write.Key)).Sum(write => write.Size) > MaxListedBytes)
            return ListingTooLarge;
        await _listing.WaitAsync();
        try
        {
            return await InvokeAsync(request, "GET", [], target, known, needsValue: sees.Key);
        }
        finally
        {
            _listing.Release();
        }
    }

    private async Task<BufferedResponse> QueueAsync(HttpContext http, ClientRequest request, byte[] value, KvTarget target)
    {
        await _writing.WaitAsync(http.RequestAborted);
        try
        {
            // After a crash, reading the write back needs the token's permissions.
            file.Save();
            return await InvokeAsync(request, http.Request.Method, value, target, Known(target, request.Token), needsValue: _ => true);
        }
        finally
        {
            _writing.Release();
        }
    }

    private bool IsPlain(string target) => KvTarget.Parse(target).Query is var query && !query.Has("versions") && !query.Has("version")
        && new ClientRequest("", target, query, null).IsForDatacenter(tokens.Cluster?.Datacenter);

    /// <summary>The token's cached keys within a target, and whether a cached response covers all of it.</summary>
    private (Dictionary<string, KnownKey> Keys, bool IsComplete) Known(KvTarget wanted, string? token)
    {
        var (owner, keys, isComplete) = (WatchCache.OwnerOf(token), new Dictionary<string, KnownKey>(), false);
        var entries = cache.Snapshot(entry => entry.Owner == owner && entry.Target.StartsWith(KvTarget.Route, StringComparison.Ordinal));
        var relevant = entries.Where(entry => wanted.Affects(entry.Target) && IsPlain(entry.Target));
        foreach (var entry in relevant.OrderBy(entry => (entry.ValidAt, entry.Response.Index)))
        {
            var source = KvTarget.Parse(entry.Target);
            var isNamesOnly = source.IsNamesOnly;
            if (isNamesOnly && (!wanted.IsNamesOnly || source.Key != wanted.Key))
                continue;
            foreach (var key in keys.Keys.Where(key => !isNamesOnly && source.Covers(key)).ToList())
                keys.Remove(key);
            foreach (var key in source.EntriesIn(entry.Response).Where(key => wanted.Covers(key.Key)))
                keys[key.Key] = key;
            isComplete |= !isNamesOnly && source.Covers(wanted.Key) && (source.IsPrefix || !wanted.IsPrefix);
        }

        return (keys, isComplete);
    }

    /// <summary>The queued writes within a target, oldest first.</summary>
    private IEnumerable<(long Sequence, Command Command)> PendingCommands(KvTarget target, Func<string, bool> needsValue)
    {
        var withValues = queue.ReadPending(key => target.Covers(key) && needsValue(key))
            .Select(write => (write.Sequence, CommandOf(write.Key, write.Value, write.Flags)));
        var namesOnly = queue.Pending.Where(entry => target.Covers(entry.Key) && !needsValue(entry.Key))
            .Select(entry => (entry.Sequence, CommandOf(entry.Key, entry.IsDelete ? null : [], flags: 0)));
        return withValues.Concat(namesOnly).OrderBy(pending => pending.Sequence);

        static Command CommandOf(string key, byte[]? value, ulong flags) =>
            value is null ? new KvDelete { Key = key } : new KvSet { Key = key, Value = value, Flags = flags };
    }

    private Task<BufferedResponse> InvokeAsync(
        ClientRequest request, string method, byte[] body, KvTarget target, (Dictionary<string, KnownKey> Keys, bool IsComplete) known,
        Func<string, bool> needsValue)
    {
        var store = new StateStore();
        foreach (var key in known.Keys.Values.OrderBy(key => key.ModifyIndex))
            store.Apply(key.ModifyIndex, CommandCodec.Encode(new KvSet { Key = key.Key, Value = key.Value, Flags = key.Flags }));
        var hasPending = false;
        foreach (var (sequence, command) in PendingCommands(target, needsValue))
        {
            store.ApplyDecoded(IOfflineSource.IndexBase + (ulong)sequence, command);
            hasPending = true;
        }

        var handler = api.Handler(api.StateOf(store, Enqueue), scope => [new KvEndpoints(scope.State, scope.Queries)]);
        return BufferedResponse.FromAsync(handler, method, request.Target, request.Token, body);

        Task<ApplyResult> Enqueue(Command command)
        {
            // The CAS on a key that the agent does not know is checked by the servers, and is a conflict if it fails.
            var (set, delete) = (command as KvSet, command as KvDelete);
            var (cas, isKnown) = (set?.Cas ?? delete?.Cas, known.IsComplete || hasPending);
            var result = store.Apply(store.View.Index + 1, CommandCodec.Encode(command));
            if (!result.Success || (isKnown && !result.CasHeld))
                return Task.FromResult(result);
            var expected = known.IsComplete ? known.Keys.GetValueOrDefault(target.Key)?.ModifyIndex ?? 0 : cas;
            queue.Add(new QueuedWrite(
                QueuedWrite.Format, 0, target.Key, set?.Value.ToArray(), set?.Flags ?? 0, set?.Ttl ?? default, request.Token, expected,
                servers.Index, time.GetUtcNow()));
            return Task.FromResult(result with { CasHeld = true });
        }
    }
}
