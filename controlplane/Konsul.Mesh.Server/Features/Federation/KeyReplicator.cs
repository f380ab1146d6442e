using System.Globalization;
using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Contracts.Errors;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Kv;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>
/// Copies the global keys from the primary. Only changed values cross the network, and the list of names after a deletion.
/// </summary>
internal sealed class KeyReplicator(ReplicatedState state, DatacenterClient client, PrimaryRole role) : IReplicator
{
    public const string Path = "/v1/internal/federation/keys";

    private Dictionary<string, ulong> _versions = [];
    private bool _needsVersions = true;

    public ulong Index { get; private set; }

    public void Reset() => (Index, _versions, _needsVersions) = (0, [], true);

    public async Task ReplicateAsync(string primary, ReplicationLag lag, CancellationToken cancellation)
    {
        var known = _needsVersions ? "versions" : $"digest={KeyChanges.DigestOf(_versions)}";
        var changes = await FetchAsync(primary, Index, known, cancellation);
        if (role.Latest.Name != primary)
            return;
        lag.Received();
        await ApplyAsync(primary, changes, cancellation);
        foreach (var change in changes.Changed)
            (_versions[change.Key], Index) = (change.Index, change.Index);
        if (changes.Versions is { } all)
            _versions = _versions.Where(v => all.ContainsKey(v.Key)).ToDictionary();

        _needsVersions = changes.More || changes.Digest != KeyChanges.DigestOf(_versions);
        if (!_needsVersions)
            lag.Applied();
        else if (changes.Versions is not null)
            Reset(); // The primary has restored a snapshot, whose keys have older indexes.
    }

    private async Task<KeyChanges> FetchAsync(string primary, ulong after, string known, CancellationToken cancellation)
    {
        var target = string.Create(CultureInfo.InvariantCulture, $"{Path}?after={after}&{known}");
        using var response = await client.PollAsync(primary, target, IReplicator.Wait, cancellation);
        var body = await DatacenterClient.ReadAsync(response, cancellation);
        return JsonSerializer.Deserialize(body, FederationJson.Default.KeyChanges) ?? throw new InvalidDataException("No changes.");
    }

    private async Task ApplyAsync(string primary, KeyChanges changes, CancellationToken cancellation)
    {
        try
        {
            await state.ProposeInBatchesAsync(Commands(changes), cancellation);
        }
        catch (ApiException e) when (e.Code == ApiErrorCode.QuotaExceeded)
        {
            // Deletions must not wait behind a value that does not fit, because they may be what makes room for it.
            var onlyNames = await FetchAsync(primary, after: ulong.MaxValue, "versions", cancellation);
            if (role.Latest.Name == primary)
                await state.ProposeInBatchesAsync(Commands(onlyNames), cancellation);
            throw;
        }
    }

    private IEnumerable<Command> Commands(KeyChanges changes)
    {
        var view = state.View;
        foreach (var (key, value, flags, _) in changes.Changed)
        {
            if (view.Kv.Get(GlobalKeys.CopyOf(key)) is not { } copy || copy.Flags != flags || !copy.Value.Span.SequenceEqual(value.Span))
                yield return new KvSet { Key = GlobalKeys.CopyOf(key), Value = value, Flags = flags };
        }

        foreach (var (key, _) in changes.Versions is { } all ? GlobalKeys.AllCopies(view).Where(c => !all.ContainsKey(c.Key)) : [])
            yield return new KvDelete { Key = GlobalKeys.CopyOf(key) };
    }
}
