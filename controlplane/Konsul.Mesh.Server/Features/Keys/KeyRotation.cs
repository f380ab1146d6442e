using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.Commands;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Keys;

/// <summary>
/// Replaces the key-encryption key in two steps. First every reachable server stores the new key beside the old one. Then one log entry
/// rewraps the CA's keys and the data keys and adds a data key. A crash before that entry leaves only an unused key; after it, a majority
/// has the key. Any server may do this; the log's compare-and-set picks the winner.
/// </summary>
internal sealed class KeyRotation(
    ReplicatedState state, Keyring keys, Func<IServerPeers> peers, TimeProvider time, ILogger<KeyRotation> log)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>Kept for the next attempt, so that refused rotations do not fill the keyring.</summary>
    private KeyEncryptionKey? _generated;

    /// <summary>Each server's report; null for one that does not respond.</summary>
    public Task<(string Name, KeyReport? Report)[]> CollectAsync(CancellationToken cancellation) =>
        QueryEachAsync(server => CallAsync(server, null, cancellation));

    /// <returns>The IDs of the previous and the new key, and the servers that were unreachable.</returns>
    /// <exception cref="ApiException">409: there is no new key, or a server lacks it; 503: a server or the source is not ready.</exception>
    public async Task<(string Previous, string Current, List<string> Unreachable)> RotateAsync(CancellationToken cancellation)
    {
        await state.BarrierAsync(cancellation);
        var from = keys.InUse(state.View.Ca);
        var to = await NextKeyAsync(from, cancellation);
        var reports = await QueryEachAsync(server => PrepareAsync(server, to.Id, cancellation));
        var unreachable = reports.Where(r => r.Report is null).Select(r => r.Name).ToList();
        var unready = reports.Where(r => r.Report is { } report && (report.Error.Length > 0 || !report.KeyIds.Contains(to.Id)))
            .Select(r => $"{r.Name}: {(r.Report!.Error.Length > 0 ? r.Report.Error : $"its key {r.Report.Source} does not have it")}");
        if (string.Join("; ", unready) is { Length: > 0 } reasons)
            throw new ApiException(409, $"Not every server has the new key-encryption key {to.Id}. {reasons}");
        if (unreachable.Count * 2 >= reports.Length)
            throw new ApiException(
                503, $"A majority of servers must have the new key, but {string.Join(", ", unreachable)} did not respond");

        while (!await TryCommitAsync(from, to, cancellation))
            log.LogDebug("The CA or the data keys changed during the rotation; retrying");
        log.LogInformation("Rotated the key-encryption key from {Previous} to {KeyId}", from.Id, to.Id);
        return (from.Id, to.Id, unreachable);
    }

    /// <summary>The source's first key if it is new; otherwise a generated one, where servers can pass it on.</summary>
    private async Task<KeyEncryptionKey> NextKeyAsync(KeyEncryptionKey inUse, CancellationToken cancellation)
    {
        var retired = DataKeys.Read(state.View)?.RetiredKekIds ?? [];
        bool IsNew(KeyEncryptionKey key) => key.Id != inUse.Id && !retired.Contains(key.Id);
        try
        {
            await keys.ReloadAsync(cancellation);
        }
        catch (StartupException e)
        {
            throw new ApiException(503, $"Cannot rotate the key-encryption key: {e.Message}");
        }

        if (keys.Stored is [var first, ..] && IsNew(first))
            return first;
        var hint = $"on every server, add a new key as the first line of {(keys.UsesFile ? "" : "the output of ")}{keys.SourceName}";
        if (!keys.UsesFile || state.Consensus is null)
            throw new ApiException(409, $"There is no new key-encryption key: {hint}");
        var next = _generated = _generated is { } unused && IsNew(unused) ? unused : KeyEncryptionKey.Generate();
        try
        {
            await keys.AddAsync([next], cancellation);
            return next;
        }
        catch (StartupException e)
        {
            throw new ApiException(409, $"Cannot generate a key: {e.Message}. Instead, {hint}");
        }
    }

    private async Task<bool> TryCommitAsync(KeyEncryptionKey from, KeyEncryptionKey to, CancellationToken cancellation)
    {
        var view = state.View;
        if (view.Ca is null || !from.Opens(view.Ca))
            throw new ApiException(409, "Another rotation has replaced the key-encryption key");
        var result = await state.TryProposeAsync(Rewrap(view, from, to), cancellation);
        return result.Success || (result.Failure == ApplyFailure.Conflict ? false : throw ApiException.Failed(result.Reason));
    }

    private Batch Rewrap(StateView view, KeyEncryptionKey from, KeyEncryptionKey to)
    {
        try
        {
            var rewrap = new KeyRewrap(view, from, to);
            var record = new DataKeys(to.Id, [.. rewrap.DataKeys, WrappedDataKey.Generate(to.Bytes)])
            {
                RetiredKekIds = [.. rewrap.RetiredKekIds],
                RotatedAt = time.GetUtcNow(),
            };
            return new Batch { Commands = [rewrap.Roots(), record.Replace(view)] };
        }
        catch (CryptographicException e)
        {
            throw ApiException.Failed($"Cannot rotate the key-encryption key: {e.Message}");
        }
    }

    /// <summary>The call is retried once, because a busy server that is taken for a stopped one gets the key only afterwards.</summary>
    private async Task<KeyReport?> PrepareAsync(ServerMember server, string keyId, CancellationToken cancellation)
    {
        async Task<KeyReport?> CallWithRetryAsync(string? prepare) =>
            await CallAsync(server, prepare, cancellation)
            ?? await CallAsync(server, prepare, cancellation);

        var report = await CallWithRetryAsync(keyId);
        while (report is { Loading: true })
        {
            await Task.Delay(PollInterval, time, cancellation);
            report = await CallWithRetryAsync(null);
        }

        return report;
    }

    private async Task<KeyReport?> CallAsync(ServerMember server, string? prepare, CancellationToken cancellation)
    {
        if (server.Name == state.NodeName)
            return prepare is null ? keys.Report() : keys.Prepare(prepare);
        var kind = prepare is null ? PeerCallKind.GetKeyReport : PeerCallKind.PrepareKey;
        var response = await peers().CallAsync(server, kind, Encoding.ASCII.GetBytes(prepare ?? ""), cancellation);
        return response.IsEmpty ? null : JsonSerializer.Deserialize(response.Span, KeysJson.Default.KeyReport);
    }

    /// <summary>A replaced server stays a member, under the same name, until autopilot removes it; this one counts only once.</summary>
    private Task<(string Name, KeyReport? Report)[]> QueryEachAsync(Func<ServerMember, Task<KeyReport?>> query) => Task.WhenAll(
        Members(state.View).DistinctBy(s => s.Name == state.NodeName ? "" : s.Id)
            .Select(async s => (s.Name, await query(s))));

    /// <summary>A server without a version has no log yet, and gets the key in use when it starts.</summary>
    private static IEnumerable<ServerMember> Members(StateView view) =>
        AnnouncedFeatures.Members(view).OrderBy(s => s.Name, StringComparer.Ordinal);
}
