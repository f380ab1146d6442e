using System.Text.Json.Serialization;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Tables;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.State.Rollouts;

internal sealed class RolloutDescriptor : Table<RolloutTable>
{
    public RolloutDescriptor()
        : base(new(), RolloutJson.Default, RecordKind.Config)
    {
        Command(64, "set_rollout", ConfigCommands.Recorded<SetRollout>(Apply));
        Command<SetDeployment>(66, "set_deployment", DeploymentCommands.Apply);
        Command<ForgetRejection>(67, "forget_rejection", DeploymentCommands.Apply);
        JsonMap(64, "Rollouts", t => t.Rows, r => r.Id, (t, map) => t with { Rows = map });
        JsonMap(66, "ServiceVersions", t => t.Versions, v => v.Service, (t, map) => t with { Versions = map });
    }

    private static ApplyResult Apply(StateDraft draft, SetRollout command)
    {
        var (table, rollout) = (draft.Tables.Get<RolloutTable>(), command.Rollout);
        if (rollout.Entries.IsEmpty)
            return ApplyResult.Fail(ApplyFailure.Invalid, "The rollout has no entries.");
        if (Conflict(table, ConfigCommands.View(draft), command) is { } conflict)
            return ApplyResult.Fail(ApplyFailure.Conflict, conflict);
        if (command.Changes is { } changes)
        {
            if (ConfigCommands.Apply(draft, changes) is { Success: false } refused)
                return refused;
            var config = ConfigCommands.View(draft);
            var entries = rollout.Entries.Select(e => e with { Index = config.Find(e.Kind, e.Name)?.ModifyIndex ?? 0 });
            rollout = rollout with { Entries = [.. entries] };
        }

        draft.Tables.Set(table.With(rollout with { ModifyIndex = draft.Index }));
        draft.Topics.Add(new("Rollouts", ""));
        return new();
    }

    private static string? Conflict(RolloutTable table, ConfigView config, SetRollout command)
    {
        var (rollout, stored) = (command.Rollout, table.Find(command.Rollout.Id));
        if (stored is { IsRunning: false } || (stored?.ModifyIndex ?? 0) != rollout.ModifyIndex)
            return $"The rollout {rollout.Id} has ended or changed.";
        if (command.Changes is not null && rollout.Entries.FirstOrDefault(e => e.IsEdited(config)) is { } edited)
            return $"{edited} was modified concurrently.";
        if (stored is not null)
            return null;

        // A second rollout would take the first one's unproven change as its baseline.
        var overlaps =
            from other in table.All
            where other.IsRunning && !other.Entries.Any(e => e.IsEdited(config))
            from entry in other.Entries.IntersectBy(rollout.Entries.Select(e => (e.Kind, e.Name)), e => (e.Kind, e.Name))
            select $"The rollout {other.Id} is running on {entry}. Wait for it, or abort or promote it.";
        return table.HasRoomFor(rollout) ? overlaps.FirstOrDefault() : "Too many rollouts are running.";
    }
}

[JsonSourceGenerationOptions(IgnoreReadOnlyProperties = true, RespectNullableAnnotations = true)]
[JsonSerializable(typeof(SetRollout))]
[JsonSerializable(typeof(SetDeployment))]
[JsonSerializable(typeof(ForgetRejection))]
[JsonSerializable(typeof(ServiceVersions))]
internal sealed partial class RolloutJson : JsonSerializerContext;
