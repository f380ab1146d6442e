using System.Collections.Immutable;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.ConfigEntries;

namespace Konsul.Mesh.Api.Features.Registration;

/// <summary>Cluster state from the agent configuration. It is written only where the cluster has none, so API changes are kept.</summary>
/// <param name="Entries">From <c>config_entries.bootstrap</c>.</param>
/// <param name="Autopilot">From the <c>autopilot</c> block.</param>
public sealed record InitialState(ImmutableArray<ConfigEntry> Entries, AutopilotConfig? Autopilot)
{
    public static InitialState Empty { get; } = new([], null);

    /// <summary>When the entries were read; the creation time of their intentions.</summary>
    public DateTimeOffset CreatedAt { get; init; }

    /// <exception cref="ApiException">400 if an entry conflicts with the other config entries.</exception>
    public async Task EnsureAsync(ReplicatedState state, CancellationToken cancellationToken)
    {
        if (Autopilot is not null && state.View.Cluster.Autopilot.ModifyIndex == 0)
            await state.ProposeAsync(new SetAutopilot { Config = Autopilot, Cas = 0 }, cancellationToken);

        // An entry may depend on a later one, so rejected entries are retried while any other is accepted.
        var pending = Entries.Where(e => state.View.Config.Find(e.Kind, e.Name) is null).ToList();
        while (pending.Count > 0)
        {
            var rejected = new List<(ConfigEntry Entry, string Reason)>();
            foreach (var entry in pending)
            {
                if (await state.TryProposeAsync(Create(entry), cancellationToken) is { Success: false } result)
                    rejected.Add((entry, result.Reason));
            }

            if (rejected.Count == pending.Count)
                throw ApiException.BadRequest($"config_entries.bootstrap: {pending[0].Kind}/{pending[0].Name}: {rejected[0].Reason}");
            pending = [.. rejected.Select(r => r.Entry)];
        }
    }

    private SetConfigEntry Create(ConfigEntry entry) => new()
    {
        Entry = entry,
        Cas = 0,
        Ids = entry is ServiceIntentions intentions ? [.. intentions.Sources.Select(_ => Guid.NewGuid().ToString("D"))] : [],
        At = CreatedAt,
    };
}
