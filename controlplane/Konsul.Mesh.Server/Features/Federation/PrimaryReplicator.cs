using System.Globalization;
using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Contracts.Errors;
using Konsul.Mesh.Server.Authorization;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Federation;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>Copies config entries, intentions and ACLs from the primary. One call of <see cref="ReplicateAsync"/> at a time.</summary>
internal sealed class PrimaryReplicator(
    ReplicatedState state, ClusterSecurity security, DatacenterClient client, PrimaryRole role, TimeProvider time) : IReplicator
{
    public const string Path = "/v1/internal/federation/records";

    /// <summary>Changes that are proposed at once, so that they share a write to the log.</summary>
    private const int Concurrency = 32;

    public ulong Index { get; private set; }

    /// <summary>When everything up to <see cref="Index"/> was last here.</summary>
    public DateTimeOffset LastSuccess { get; private set; }

    public void Reset() => Index = 0;

    public async Task ReplicateAsync(string primary, ReplicationLag lag, CancellationToken cancellation)
    {
        var target = string.Create(CultureInfo.InvariantCulture, $"{Path}?index={Index}");
        using var answer = await client.PollAsync(primary, target, IReplicator.Wait, cancellation);
        var there = Read(await DatacenterClient.ReadAsync(answer, cancellation));
        if (role.Latest.Name != primary)
            return;
        lag.Received();

        // The records hold the primary's tokens, which a secondary without ACLs would show to anyone.
        if (!security.HasAcls && answer.Headers.TryGetValues(ApiMiddleware.DefaultPolicyHeader, out var policy) && policy.Contains("deny"))
            await security.TightenAsync(settings => settings with { Acl = AclMode.Deny }, cancellation);

        var changes = ReplicatedRecords.Difference(state.View, there, time.GetUtcNow());
        while (changes.Count > 0)
        {
            if (await TryApplyEntriesAsync(changes, StampOf(primary), cancellation) is { } rest)
            {
                changes = rest;
                continue;
            }

            var refused = new List<(Command Change, string? Reason)>();
            foreach (var chunk in changes.Chunk(Concurrency))
                refused.AddRange((await Task.WhenAll(chunk.Select(ApplyAsync))).Where(r => r.Reason is not null));
            if (refused.Count == changes.Count)
                throw ApiException.Failed($"{refused.Count} records from datacenter {primary} could not be applied: {refused[0].Reason}");
            changes = [.. refused.Select(r => r.Change)];
        }

        Index = DatacenterClient.IndexOf(answer);
        LastSuccess = time.GetUtcNow();
        lag.Applied();

        // An exception would hold back the remaining changes too, such as the deletion of a token.
        async Task<(Command Change, string? Reason)> ApplyAsync(Command change)
        {
            try
            {
                return (change, await state.TryProposeAsync(Stamped(change), cancellation) is { Success: false } r ? r.Reason : null);
            }
            catch (ApiException e) when (e.Code is ApiErrorCode.FeatureUnavailable or ApiErrorCode.QuotaExceeded)
            {
                return (change, e.Message);
            }
        }

        Command Stamped(Command change) => change is ConfigCommand config ? config with { Stamp = StampOf(primary) } : change;
    }

    /// <summary>Writes the format that <see cref="Read"/> parses.</summary>
    public static void Write(Utf8JsonWriter writer, StateView view)
    {
        writer.WriteStartArray();
        foreach (var command in ReplicatedRecords.Of(view))
            writer.WriteBase64StringValue(CommandCodec.Encode(command));
        writer.WriteEndArray();
    }

    private static RevisionStamp StampOf(string primary) => new(Reason: $"replicated from {primary}");

    /// <summary>Applies the changes to config entries in one write, because they may be valid only together.</summary>
    /// <returns>The other changes, or null if nothing was applied.</returns>
    private async Task<List<Command>?> TryApplyEntriesAsync(
        IReadOnlyList<Command> changes, RevisionStamp stamp, CancellationToken cancellation)
    {
        var entries = changes.OfType<ConfigCommand>()
            .Where(change => change.RequiredFeature() is not { } needed || state.Features.IsEnabled(needed))
            .ToList();
        if (entries.Count < 2)
            return null;

        var set = new ChangeSet([.. entries.OfType<SetConfigEntry>()], [.. entries.OfType<DeleteConfigEntry>()]);
        try
        {
            var result = await state.TryProposeAsync(new ApplyConfigSet { Changes = set, Stamp = stamp }, cancellation);
            return result.Success ? [.. changes.Except<Command>(entries, ReferenceEqualityComparer.Instance)] : null;
        }
        catch (ApiException e) when (e.Code is ApiErrorCode.TooLarge or ApiErrorCode.QuotaExceeded)
        {
            // Once the independent entries are written singly, those that remain may fit.
            return null;
        }
    }

    private static List<Command> Read(ReadOnlyMemory<byte> response)
    {
        try
        {
            using var json = JsonDocument.Parse(response);
            return [.. json.RootElement.EnumerateArray().Select(e => CommandCodec.Decode(e.GetBytesFromBase64()))];
        }
        catch (Exception e) when (e is JsonException or FormatException or InvalidOperationException or MalformedCommandException
            or UnknownCommandException)
        {
            throw new InvalidDataException($"Cannot decode the replicated records: {e.Message}", e);
        }
    }
}
