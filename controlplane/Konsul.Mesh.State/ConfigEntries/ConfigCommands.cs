using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.ConfigFiles;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Intentions;
using Konsul.Mesh.State.Tables;

namespace Konsul.Mesh.State.ConfigEntries;

/// <summary>Applies config entry commands.</summary>
internal static class ConfigCommands
{
    /// <summary>The cross-entry validation that follows a write at once.</summary>
    private enum Checks
    {
        All,

        /// <summary>That of each L7 intention as it is stored. The rollouts of 0.2.0 make it, so those of every release must.</summary>
        Intentions,
        None,
    }

    public static ApplyResult Apply(StateDraft draft, SetConfigEntry command) => Apply(draft, command, Checks.All);

    public static ApplyResult Apply(StateDraft draft, DeleteConfigEntry command) => Apply(draft, command, validates: true);

    /// <summary>Validates only the final state, because entries that refer to each other may have no valid order.</summary>
    public static ApplyResult Apply(StateDraft draft, ChangeSet changes)
    {
        var results = ApplyEach(draft, changes, Checks.Intentions)
            .Concat(changes.Deletes.Select(delete => Validate(draft, delete.Kind, delete.Name)))
            .Concat(changes.Writes.Select(write => Validate(draft, write.Entry.Kind, write.Entry.Name)));
        return results.FirstOrDefault(result => !result.Success) ?? new();
    }

    /// <summary>The caller validates the final state.</summary>
    public static ApplyResult ApplyUnvalidated(StateDraft draft, ChangeSet changes) =>
        ApplyEach(draft, changes, Checks.None).FirstOrDefault(result => !result.Success) ?? new();

    /// <summary>Makes a command raise <see cref="EntriesChanged"/>.</summary>
    public static Func<StateDraft, T, ApplyResult> Recorded<T>(Func<StateDraft, T, ApplyResult> apply)
        where T : ConfigCommand => (draft, command) =>
    {
        var (before, result) = (View(draft), apply(draft, command));
        if (command.Stamp is not { } stamp || !result.Success)
            return result;
        var changes = new List<EntryChange>();
        var keys = draft.Topics.Where(topic => topic.Kind == TopicKind.ConfigEntry).Select(topic => topic.Key);
        foreach (var key in keys.Order(StringComparer.Ordinal).Select(key => key.Split('\0', 2)))
        {
            var (old, now) = (before.Find(key[0], key[1]), View(draft).Find(key[0], key[1]));
            if (old?.ModifyIndex != now?.ModifyIndex)
                changes.Add(new(old, now));
        }

        if (changes.Count > 0)
            draft.Raise(new EntriesChanged(changes, stamp, command.UsesBudgets));
        return result;
    };

    private static IEnumerable<ApplyResult> ApplyEach(StateDraft draft, ChangeSet changes, Checks checks)
    {
        foreach (var delete in changes.Deletes)
            yield return Apply(draft, delete, validates: false);
        foreach (var write in changes.Writes.OrderBy(write => EntryOrder.Of(write.Entry)))
            yield return Apply(draft, write, checks);
    }

    private static ApplyResult Apply(StateDraft draft, SetConfigEntry command, Checks checks)
    {
        var wanted = command.Entry;
        var old = View(draft).Find(wanted.Kind, wanted.Name);
        if (command.Cas is { } cas && cas != (old?.ModifyIndex ?? 0))
        {
            return new ApplyResult { CasHeld = false };
        }

        if (wanted is ServiceIntentions intentions)
        {
            if (WriteIntentions(draft, intentions, command, validates: checks != Checks.None) is { Success: false } refused)
            {
                return refused;
            }
        }
        else
        {
            var entry = wanted with { CreateIndex = old?.CreateIndex ?? draft.Index, ModifyIndex = draft.Index };
            if (old is not null && Same(old, entry))
            {
                return new ApplyResult();
            }

            Store(draft, old, entry);
        }

        return checks == Checks.All ? Validate(draft, wanted.Kind, wanted.Name) : new();
    }

    private static ApplyResult Apply(StateDraft draft, DeleteConfigEntry command, bool validates)
    {
        var old = View(draft).Find(command.Kind, command.Name);
        if (command.Cas is { } cas && (old is null || cas != old.ModifyIndex))
        {
            return new ApplyResult { CasHeld = false };
        }

        if (old is null)
        {
            return new ApplyResult();
        }

        if (old is ServiceIntentions intentions)
        {
            foreach (var source in intentions.Sources)
            {
                IntentionCommands.Apply(draft, new DeleteIntention { SourceName = source.Key(), DestinationName = old.Name });
            }
        }
        else
        {
            draft.Config = draft.Config.With(old, null);
            Touch(draft, old.Kind, old.Name);
            ExportTopics.Touch(draft, old, null);
            TerminatingGatewayTopics.Touch(draft, old);
            AttachedTopics.Touch(draft, old);
        }

        return validates ? Validate(draft, command.Kind, command.Name) : new();
    }

    /// <summary>Call after a destination's intentions change. Creates, deletes or re-indexes its head entry to match.</summary>
    public static void IntentionsChanged(StateDraft draft, string destination)
    {
        var key = new Collections.CompositeKey(ServiceIntentions.KindWord, destination);
        var head = draft.Config.Entries.GetValueOrDefault(key) ?? new ServiceIntentions { Name = destination, CreateIndex = draft.Index };
        var left = new IntentionView(draft.Intentions).To(destination).Any();
        draft.Config = draft.Config with
        {
            Entries = left ? draft.Config.Entries.Set(key, head with { ModifyIndex = draft.Index }) : draft.Config.Entries.Remove(key),
        };
        Touch(draft, ServiceIntentions.KindWord, destination);
    }

    public static ConfigView View(StateDraft draft) => new(draft.Config, new IntentionView(draft.Intentions));

    /// <summary>Runs cross-entry validation after a change to this entry.</summary>
    public static ApplyResult Validate(StateDraft draft, string kind, string name) =>
        ConfigGraph.Problem(View(draft), kind, name, out var isProtocolMismatch) is { } problem
            ? ApplyResult.Fail(ApplyFailure.Invalid, problem) with { IsProtocolMismatch = isProtocolMismatch }
            : new ApplyResult();

    /// <summary>Replaces the destination's intentions with the entry's. Unchanged ones keep their indexes.</summary>
    private static ApplyResult WriteIntentions(StateDraft draft, ServiceIntentions entry, SetConfigEntry command, bool validates)
    {
        var wanted = entry.Sources.Select(s => s.Key()).ToHashSet(StringComparer.Ordinal);
        foreach (var old in new IntentionView(draft.Intentions).To(entry.Name).Where(i => !wanted.Contains(i.SourceName)).ToList())
        {
            IntentionCommands.Apply(draft, new DeleteIntention { SourceName = old.SourceName, DestinationName = entry.Name });
        }

        for (var i = 0; i < entry.Sources.Length; i++)
        {
            var intention = IntentionOf(entry.Sources[i], entry.Name, i < command.Ids.Length ? command.Ids[i] : "", command.At);
            if (IntentionCommands.Apply(draft, new UpsertIntention { Intention = intention }, validates) is { Success: false } refused)
            {
                return refused;
            }
        }

        var key = new Collections.CompositeKey(ServiceIntentions.KindWord, entry.Name);
        var head = draft.Config.Entries.GetValueOrDefault(key) as ServiceIntentions;
        var next = entry with { Sources = [], CreateIndex = head?.CreateIndex ?? draft.Index, ModifyIndex = draft.Index };
        if (head is null || !Same(head, next))
        {
            // The policy also depends on the head entry, so notify the destination's watchers.
            draft.Topics.Add(Topic.Intentions);
            draft.Topics.Add(Topic.IntentionsFor(entry.Name));
            draft.Intentions = draft.Intentions with { Index = draft.Index };
            Store(draft, head, next);
        }

        return new ApplyResult();
    }

    private static Intention IntentionOf(SourceIntention source, string destination, string id, DateTimeOffset at) => new()
    {
        Id = id,
        SourceName = source.Key(),
        DestinationName = destination,
        Action = source.Action == "allow" ? IntentionAction.Allow : IntentionAction.Deny,
        Permissions = source.Permissions,
        Description = source.Description,
        Meta = source.LegacyMeta,
        CreatedAt = at,
        UpdatedAt = at,
    };

    private static void Store(StateDraft draft, ConfigEntry? old, ConfigEntry entry)
    {
        draft.Config = draft.Config.With(old, entry);
        Touch(draft, entry.Kind, entry.Name);
        ExportTopics.Touch(draft, old, entry);
        TerminatingGatewayTopics.Touch(draft, old);
        AttachedTopics.Touch(draft, old);
        TerminatingGatewayTopics.Touch(draft, entry);
        AttachedTopics.Touch(draft, entry);
    }

    private static void Touch(StateDraft draft, string kind, string name)
    {
        draft.Config = draft.Config with { Indexes = draft.Config.Indexes.Set(kind, draft.Index) };
        draft.Topics.UnionWith(EntryTopics.OfName(kind, name));
    }

    private static bool Same(ConfigEntry a, ConfigEntry b) =>
        ConfigEntryWriter.ToBytes(a).AsSpan().SequenceEqual(ConfigEntryWriter.ToBytes(b with { ModifyIndex = a.ModifyIndex }));
}
