using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigFiles;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Resources;

/// <summary>A copy of the servers' config entries. Every write is a check-and-set against it, so no other writer's entry is lost.</summary>
internal sealed class EntryStore(ServerClient server, string datacenter, Action changed, TimeProvider time, ILogger log)
{
    private const int Parallelism = 16;
    private const string Refused = "Refused";

    private readonly ConcurrentDictionary<EntryKey, ManagedEntry> _entries = new();
    private readonly ConcurrentDictionary<EntryKey, Failure> _failures = new();

    /// <summary>Counts changes by namespace, with "" for mesh-wide kinds. A change may be what a refused write lacked.</summary>
    private readonly ConcurrentDictionary<string, long> _changes = new();

    /// <summary>By kind, the names read singly since the current list request began. Their copies may be newer than its response.</summary>
    private readonly Dictionary<string, HashSet<string>> _reread = ConfigEntryReader.Kinds.ToDictionary(k => k, _ => new HashSet<string>());

    private readonly RolloutClient _rollouts = new(server);

    public string Datacenter => datacenter;

    public string Cluster { get; init; } = "";

    public string Owner => field ??= ManagedEntry.OwnerOf(datacenter, Cluster);

    public IEnumerable<ManagedEntry> Owned => All.Where(e => e.Owner == Owner);

    public IEnumerable<ManagedEntry> All => _entries.Select(e => e.Value);

    /// <summary>When the next failed write is due again.</summary>
    public DateTimeOffset? NextRetry => _failures.Min(f => (DateTimeOffset?)f.Value.RetryAt);

    public ManagedEntry? Find(EntryKey key) => _entries.GetValueOrDefault(key);

    public bool Holds(ManagedEntry desired) => Find(desired.Key)?.Digest == desired.Digest;

    /// <summary>Whether another cluster of this datacenter owns the entry.</summary>
    public bool IsOfSibling(EntryKey key) => Find(key)?.Owner is { } other && other != Owner && other.Split('/')[0] == datacenter;

    public bool HoldsEquivalent(ManagedEntry desired) => Find(desired.Key)?.SpecDigest == desired.SpecDigest;

    /// <summary>Null unless the entry exists and is someone else's.</summary>
    public Problem? Conflict(EntryKey key, string reason) => Find(key) switch
    {
        { Owner: null } => new(reason, $"{key} was not created from Kubernetes; delete it with konsulctl to replace it"),
        { Owner: var other } when other != Owner =>
            new(reason, $"{key} is managed from datacenter {other.Replace("/", ", cluster ", StringComparison.Ordinal)}"),
        _ => null,
    };

    public Problem? FailureOf(EntryKey key) => _failures.GetValueOrDefault(key)?.Problem;

    /// <summary>The servers' error code for the entry's last write; null unless they refused it.</summary>
    public string? ErrorCodeOf(EntryKey key) => _failures.GetValueOrDefault(key)?.ErrorCode;

    /// <summary>Whether the entry's last write failed and nothing has changed since that might let it succeed.</summary>
    public bool IsStuck(EntryKey key) => _failures.TryGetValue(key, out var failure) && failure.Changes == ChangesAround(key);

    /// <summary>Reads all entries of a kind once its index has passed <paramref name="index"/>, and returns the new index.</summary>
    public async Task<ulong> ListAsync(string kind, ulong index, CancellationToken cancellationToken)
    {
        var reread = _reread[kind];
        lock (reread)
            reread.Clear();
        var (body, next) = await ReadKindAsync(kind, index, cancellationToken);
        var listed = (body?.AsArray() ?? []).Select(item => Parse(kind, item!)).ToDictionary(e => e.Key);
        lock (reread)
        {
            foreach (var key in _entries.Select(e => e.Key).Where(key => key.Kind == kind).Union(listed.Keys).ToList())
            {
                if (!reread.Contains(key.Name) || !(Find(key)?.Entry.ModifyIndex > next))
                    Update(key, listed.GetValueOrDefault(key));
            }
        }

        return Math.Max(next, 1);
    }

    /// <summary>Writes what differs in dependency order, then deletes or hands over in the reverse order.</summary>
    public async Task ApplyAsync(EntryPlan plan, CancellationToken cancellationToken)
    {
        var writes = plan.Desired.Values.Where(e => !Holds(e) && !plan.Held.ContainsKey(e.Key)).ToList();
        var deletes = Owned
            .Where(e => plan.Revoked.Contains(e.Key) || !(plan.Kept.Contains(e.Key) || plan.Held.ContainsKey(e.Key) || IsNeeded(e)))
            .ToList();
        var names = new RevisionNames(plan);
        var standbys = All.Where(e => IsNeeded(e) != e.Standbys.Contains(Owner) && IsOfSibling(e.Key)).ToList();
        foreach (var key in _failures.Keys.Except(writes.Concat(deletes).Concat(standbys).Select(e => e.Key)))
            _failures.TryRemove(key, out _);

        // After one connection failure the rest of the pass fails at once, instead of each write waiting for its timeout.
        Problem? unreachable = null;
        var refusedNow = new ConcurrentBag<EntryKey>();
        var options = new ParallelOptions { MaxDegreeOfParallelism = Parallelism, CancellationToken = cancellationToken };
        foreach (var step in writes.GroupBy(e => EntryOrder.Of(e.Entry)).OrderBy(g => g.Key))
            await Parallel.ForEachAsync(step, options, (entry, _) => PutAsync(entry, Find(entry.Key)));
        await WriteRefusedTogetherAsync(writes, [.. refusedNow], names, cancellationToken);
        foreach (var step in deletes.GroupBy(e => EntryOrder.Of(e.Entry)).OrderByDescending(g => g.Key))
            await Parallel.ForEachAsync(step, options, (entry, _) => ChangeAsync(entry.Key, entry, entry.HandOver()));
        await Parallel.ForEachAsync(standbys, options, (entry, _) => ChangeAsync(
            entry.Key, entry, entry.WithStandbys(IsNeeded(entry) ? [.. entry.Standbys, Owner] : [.. entry.Standbys.Except([Owner])])));

        bool IsNeeded(ManagedEntry entry) => plan.Awaited.Contains(entry.Key) || plan.Desired.ContainsKey(entry.Key);

        ValueTask PutAsync(ManagedEntry desired, ManagedEntry? stored)
        {
            if (stored is null || stored.Owner == Owner)
                return ChangeAsync(desired.Key, stored, desired.WithStandbys(stored?.Standbys ?? []));
            _failures.TryRemove(desired.Key, out _);
            return default;
        }

        async ValueTask ChangeAsync(EntryKey key, ManagedEntry? stored, ManagedEntry? desired)
        {
            var last = _failures.GetValueOrDefault(key) is { } failure && failure.Digest == desired?.Digest ? failure : null;
            if (last is not null && IsStuck(key) && time.GetUtcNow() < last.RetryAt)
                return;
            var changes = ChangesAround(key);
            Problem? problem;
            string? errorCode = null;
            try
            {
                problem = unreachable ?? await WriteAsync(key, stored, desired, names, cancellationToken);
            }
            catch (ServerException e)
            {
                problem = e.Status < 500 ? new(Refused, $"the server refused {key}: {e.Text}") : new("ServerError", e.Message);
                errorCode = e.Error.Code;
            }
            catch (HttpRequestException e)
            {
                problem = unreachable = new("ServerError", $"cannot reach the servers: {e.Message}");
            }

            if (problem is null)
            {
                _failures.TryRemove(key, out _);
                return;
            }

            if (problem.Reason == Refused)
                refusedNow.Add(key);
            var attempts = (last?.Attempts ?? 0) + 1;
            if (attempts == 3)
                log.LogWarning("Cannot {Action} {Entry}, retrying: {Reason}", desired is null ? "delete" : "write", key, problem.Message);
            var delay = TimeSpan.FromSeconds(Math.Min(Math.Pow(2, attempts - 3), problem.Reason == Refused ? 30 : 2));
            _failures[key] = new Failure(desired?.Digest, problem, errorCode, attempts, time.GetUtcNow() + delay, changes);
            if (problem != last?.Problem)
                changed();
        }
    }

    /// <summary>
    /// Entries that refer to each other may be valid only together, as a resolver and a splitter are that rename a subset. Those of one
    /// service are tried first, so that an invalid resource elsewhere in the namespace does not hold them back.
    /// </summary>
    /// <param name="refusedNow">In this pass. A set is tried only with one of these, and so has the backoff of the single writes.</param>
    private async Task WriteRefusedTogetherAsync(
        List<ManagedEntry> writes, HashSet<EntryKey> refusedNow, RevisionNames names, CancellationToken cancellationToken)
    {
        foreach (var service in StillRefused().GroupBy(entry => entry.Key.Name))
            await TryAsync([.. service]);
        foreach (var ns in StillRefused().GroupBy(entry => QualifiedName.NamespaceOf(entry.Key.Name)))
        {
            if (ns.DistinctBy(entry => entry.Key.Name).Count() > 1)
                await TryAsync([.. ns]);
        }

        List<ManagedEntry> StillRefused() => writes.FindAll(entry => FailureOf(entry.Key)?.Reason == Refused);

        async Task TryAsync(List<ManagedEntry> set)
        {
            if (set.Count < 2 || !set.Exists(entry => refusedNow.Contains(entry.Key)))
                return;
            try
            {
                await WriteSetAsync(set, names, cancellationToken);
            }
            catch (Exception e) when (e is ServerException or HttpRequestException)
            {
                // The set is invalid too, or the servers cannot apply sets. Each resource keeps reporting its own refusal.
                log.LogDebug("Cannot write {Count} entries together: {Reason}", set.Count, e.Message);
            }
        }
    }

    private async Task WriteSetAsync(List<ManagedEntry> set, RevisionNames names, CancellationToken cancellationToken)
    {
        var writes = set.ConvertAll(desired => (Desired: desired, Stored: Find(desired.Key)));
        if (writes.Exists(write => write.Stored is { } stored && stored.Owner != Owner))
            return;

        var (entries, cas) = (new JsonArray(), new JsonObject());
        foreach (var (desired, stored) in writes)
        {
            var expected = await FindInPrimaryAsync(stored, cancellationToken) ?? stored;
            entries.Add(JsonNode.Parse(EntryContent.Of(desired.WithStandbys(stored?.Standbys ?? []).Entry)));
            cas[$"{desired.Key.Kind}/{desired.Key.Name}"] = expected?.Entry.ModifyIndex ?? 0;
        }

        var path = $"/v1/mesh/apply?revision-name={Uri.EscapeDataString(names.For(set.MinBy(entry => EntryOrder.Of(entry.Entry))!))}";
        if (await server.PostAsync(path, new JsonObject { ["Entries"] = entries, ["Cas"] = cas }, cancellationToken) is null)
            return;
        foreach (var (desired, stored) in writes)
        {
            log.LogInformation("{Action} {Entry}", "Wrote", desired.Key);
            _failures.TryRemove(desired.Key, out _);
            await RereadAsync(desired.Key, stored, cancellationToken);
        }
    }

    /// <summary>Reads an entry after a write, without waiting for the watch.</summary>
    /// <param name="stored">The copy before the write.</param>
    private async Task<ManagedEntry?> RereadAsync(EntryKey key, ManagedEntry? stored, CancellationToken cancellationToken)
    {
        var current = await server.GetAsync($"/v1/config/{key.PathAndQuery}", cancellationToken) is { } json ? Parse(key.Kind, json) : null;
        lock (_reread[key.Kind])
        {
            _reread[key.Kind].Add(key.Name);

            // If the watch has changed the copy meanwhile, it may know a later state than this read.
            if (Find(key) == stored || current?.Entry.ModifyIndex > Find(key)?.Entry.ModifyIndex)
                Update(key, current);
        }

        return current;
    }

    /// <summary>During an upgrade, a server may not know the generated kinds. None of their entries can exist until all do.</summary>
    private async Task<(JsonNode? Body, ulong Index)> ReadKindAsync(string kind, ulong index, CancellationToken cancellationToken)
    {
        try
        {
            return await server.WatchAsync($"/v1/config/{kind}?ns=*", index, cancellationToken);
        }
        catch (ServerException e) when (e.Status == 400 && !ConfigEntryReader.AuthoredKinds.Contains(kind))
        {
            return default;
        }
    }

    private async Task<Problem?> WriteAsync(
        EntryKey key, ManagedEntry? stored, ManagedEntry? desired, RevisionNames names, CancellationToken cancellationToken)
    {
        // Any write supersedes a rollout, even one that only lists this cluster as a standby.
        var isStandby = stored is not null && stored.Owner != Owner;
        if (isStandby && await _rollouts.RunningAsync(await _rollouts.HistoryAsync(key, cancellationToken), cancellationToken) is { } id)
            return new("Pending", $"waiting for rollout {id} to end");

        var path = $"/v1/config/{key.PathAndQuery}";
        var name = isStandby ? "konsul-controller standby" : names.For((desired ?? stored)!);
        if (await SendAsync(stored) || (await FindInPrimaryAsync(stored, cancellationToken) is { } original && await SendAsync(original)))
            log.LogInformation("{Action} {Entry}", desired is null ? "Deleted" : "Wrote", key);
        var current = await RereadAsync(key, stored, cancellationToken);

        // Another writer came first, or a secondary datacenter has yet to replicate the write.
        var isStored = current?.Digest == desired?.Digest && (desired is null || desired.Standbys.SequenceEqual(current!.Standbys));
        return isStored ? null : new("Pending", $"waiting for the servers to store {key}");

        async Task<bool> SendAsync(ManagedEntry? expected)
        {
            var query = $"cas={expected?.Entry.ModifyIndex ?? 0}&revision-name={Uri.EscapeDataString(name)}";
            var response = desired is null
                ? await server.DeleteAsync($"{path}&{query}", cancellationToken)
                : await server.PutAsync($"/v1/config?{query}", JsonNode.Parse(EntryContent.Of(desired.Entry))!, cancellationToken);
            return response?.GetValueKind() == JsonValueKind.True;
        }
    }

    /// <summary>A check-and-set needs the primary datacenter's index, which a replica lacks. Null if the content differs there.</summary>
    private async Task<ManagedEntry?> FindInPrimaryAsync(ManagedEntry? replica, CancellationToken cancellationToken)
    {
        if (replica is null)
            return null;
        var original = RolloutClient.EntryOf((await _rollouts.HistoryAsync(replica.Key, cancellationToken)).FirstOrDefault());
        return original?.Digest == replica.Digest && original.Standbys.SequenceEqual(replica.Standbys) ? original : null;
    }

    private ManagedEntry Parse(string kind, JsonNode json) =>
        Find(new(kind, QualifiedName.Of((string?)json["Namespace"] ?? "", (string?)json["Name"] ?? ""))) is { } known
        && known.Entry.ModifyIndex == (ulong?)json["ModifyIndex"]
            ? known
            : new(ConfigEntryReader.ReadStored(JsonSerializer.SerializeToUtf8Bytes(json)));

    private void Update(EntryKey key, ManagedEntry? entry)
    {
        if (Find(key)?.Entry.ModifyIndex == entry?.Entry.ModifyIndex)
            return;
        if (entry is null)
            _entries.TryRemove(key, out _);
        else
            _entries[key] = entry;
        _changes.AddOrUpdate(KubernetesResources.IsServiceKind(key.Kind) ? QualifiedName.NamespaceOf(key.Name) : "", 1, (_, n) => n + 1);
        changed();
    }

    private long ChangesAround(EntryKey key) => _changes.GetValueOrDefault("") + (KubernetesResources.IsServiceKind(key.Kind)
        ? _changes.GetValueOrDefault(QualifiedName.NamespaceOf(key.Name))
        : _changes.Sum(c => c.Value));

    private sealed record Failure(string? Digest, Problem Problem, string? ErrorCode, int Attempts, DateTimeOffset RetryAt, long Changes);
}
