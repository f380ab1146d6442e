using System.Globalization;
using System.Text.Json;
using Konsul.Mesh.Raft.Host;
using Konsul.Mesh.Server.Errors;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Federation;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>While this server leads a secondary datacenter: what the primary one decides for all holds here, too, soon after it does there.</summary>
internal sealed class PrimaryReplicator(ReplicatedState state, DatacenterDirectory directory, DatacenterClient client, string primary, TimeProvider time)
{
    public const string Path = "/v1/internal/federation/records";

    /// <summary>How long to wait for news before looking again whether this server leads.</summary>
    private const string Wait = "10s";

    /// <summary>Of the primary's state, up to which all is here; 0 while this server does not know that.</summary>
    public ulong Index { get; private set; }

    /// <summary>When that was last so.</summary>
    public DateTimeOffset LastSuccess { get; private set; }

    /// <summary>A response is overdue after <see cref="Wait"/>, its jitter and a generous round trip.</summary>
    public ReplicationLag Lag { get; } = new(time, overdue: TimeSpan.FromSeconds(13));

    public async Task FollowAsync(CancellationToken cancellationToken)
    {
        if (state.Log.Status.Role != LogRole.Leader)
        {
            Index = 0;
            Lag.Stop();
            return;
        }

        Lag.Start();
        try
        {
            if (directory.Find(primary) is not null)
                await ReplicateAsync(cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            Lag.Failed();
            throw;
        }
    }

    private async Task ReplicateAsync(CancellationToken cancellationToken)
    {
        using var answer = await client.SendAsync(
            primary, server => new HttpRequestMessage(HttpMethod.Get, string.Create(CultureInfo.InvariantCulture, $"https://{server}{Path}?index={Index}&wait={Wait}")),
            cancellationToken).ConfigureAwait(false);
        var there = Read(await DatacenterClient.ReadAsync(answer, cancellationToken).ConfigureAwait(false));
        Lag.Received();
        var changes = ReplicatedRecords.Difference(state.View, there, time.GetUtcNow());
        while (changes.Count > 0)
        {
            var refused = new List<(Command Change, string Reason)>();
            foreach (var change in changes)
            {
                // The gate would throw and so hold back the remaining changes too, such as the deletion of a token.
                if (change.UsesNamespaces() && !state.Namespaces.IsOpen)
                    refused.Add((change, "not every server of this datacenter supports namespaces yet"));
                else if (await state.TryProposeAsync(change, cancellationToken).ConfigureAwait(false) is { Success: false } result)
                    refused.Add((change, result.Reason));
            }

            if (refused.Count == changes.Count)
                throw ApiException.Failed($"{refused.Count} records from datacenter {primary} could not be applied: {refused[0].Reason}");
            changes = [.. refused.Select(r => r.Change)];
        }

        Index = DatacenterClient.IndexOf(answer);
        LastSuccess = time.GetUtcNow();
        Lag.Applied();
    }

    /// <summary>As <see cref="Read"/> takes them.</summary>
    public static void Write(Utf8JsonWriter writer, StateView view)
    {
        writer.WriteStartArray();
        foreach (var command in ReplicatedRecords.Of(view))
            writer.WriteBase64StringValue(CommandCodec.Encode(command));
        writer.WriteEndArray();
    }

    private static List<Command> Read(ReadOnlyMemory<byte> answer)
    {
        try
        {
            using var json = JsonDocument.Parse(answer);
            return [.. json.RootElement.EnumerateArray().Select(e => CommandCodec.Decode(e.GetBytesFromBase64()))];
        }
        catch (Exception e) when (e is JsonException or FormatException or InvalidOperationException or MalformedCommandException or UnknownCommandException)
        {
            throw new InvalidDataException($"Cannot decode the replicated records: {e.Message}", e);
        }
    }
}
