using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Sessions;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Deadlines;
using Konsul.Mesh.State.Kv;
using Konsul.Mesh.State.Tables;

namespace Konsul.Mesh.State.Sessions;

/// <summary>Applies session and lock commands. Error messages match Consul's, because clients depend on them.</summary>
internal static class SessionCommands
{
    public static ApplyResult Apply(StateDraft draft, CreateSession command)
    {
        var session = command.Session;
        var key = SessionTables.KeyOf(session);
        if (session.Id.Length == 0 || !NamespacedKey.IsWhole(key) || !Enum.IsDefined(session.Behavior) || session.Ttl < TimeSpan.Zero)
        {
            return ApplyResult.Fail(ApplyFailure.Invalid, "The session has no ID, an unknown behavior or a negative TTL.");
        }

        if (draft.Sessions.Sessions.ContainsKey(key))
        {
            return ApplyResult.Fail(ApplyFailure.Conflict, $"Session {session.Id} already exists.");
        }

        if (!draft.Catalog.Nodes.ContainsKey(session.Node))
        {
            return ApplyResult.Fail(ApplyFailure.Invalid, "Missing node registration");
        }

        foreach (var id in SessionTables.ChecksOf(session))
        {
            if (!draft.Catalog.Checks.TryGetValue(new(session.Node, id), out var check))
            {
                return ApplyResult.Fail(ApplyFailure.Invalid, $"Missing check '{id}' registration");
            }

            if (check.Status == CheckStatus.Critical)
            {
                return ApplyResult.Fail(ApplyFailure.Invalid, $"Check '{id}' is in critical state");
            }
        }

        var delay = session.LockDelay <= TimeSpan.Zero ? TimeSpan.Zero
            : session.LockDelay < Session.MaxLockDelay ? session.LockDelay
            : Session.MaxLockDelay;
        new SessionWriter(draft).Create(session with { LockDelay = delay, CreateIndex = draft.Index, ModifyIndex = draft.Index });
        return new ApplyResult();
    }

    public static ApplyResult Apply(StateDraft draft, DestroySession command)
    {
        new SessionWriter(draft).Destroy(command.Key);
        return new ApplyResult();
    }

    public static ApplyResult Apply(StateDraft draft, RenewSession command)
    {
        if (!draft.Sessions.Sessions.TryGetValue(command.Key, out var session))
        {
            return ApplyResult.Fail(ApplyFailure.NotFound, $"Session id '{NamespacedKey.Split(command.Key).Name}' not found");
        }

        if (session.Ttl > TimeSpan.Zero)
        {
            new SessionWriter(draft).Renew(command.Key, session);
        }

        return new ApplyResult();
    }

    public static ApplyResult Apply(StateDraft draft, KvLock command)
    {
        if (KvCommands.CheckKey(command.Key) is { } wrong)
        {
            return ApplyResult.Fail(ApplyFailure.Invalid, wrong);
        }

        if (command.Session.Length == 0)
        {
            return ApplyResult.Fail(ApplyFailure.Invalid, "missing session");
        }

        if (!draft.Sessions.Sessions.ContainsKey(NamespacedKey.Of(NamespacedKey.Split(command.Key).Namespace, command.Session)))
        {
            // Clients match the prefix of this Consul message.
            return ApplyResult.Fail(ApplyFailure.Invalid, $"invalid session \"{command.Session}\"");
        }

        var writer = new KvWriter(draft);
        var old = writer.Find(command.Key);
        var held = old?.Session ?? "";
        if (held != command.Session && (held.Length > 0 || draft.Deadlines.Find(DeadlineKind.LockDelay, command.Key) is not null))
        {
            return KvCommands.Lost;
        }

        var lockIndex = (old?.Hold?.LockIndex ?? 0) + (held == command.Session ? 0UL : 1);
        writer.Put(command.Key, command.Value, command.Flags, KvLockAndTtl.Of(lockIndex, command.Session, old?.Hold?.Ttl ?? default));
        return new ApplyResult();
    }

    public static ApplyResult Apply(StateDraft draft, KvUnlock command)
    {
        if (KvCommands.CheckKey(command.Key) is { } wrong)
        {
            return ApplyResult.Fail(ApplyFailure.Invalid, wrong);
        }

        if (command.Session.Length == 0)
        {
            return ApplyResult.Fail(ApplyFailure.Invalid, "missing session");
        }

        var writer = new KvWriter(draft);
        if (writer.Find(command.Key) is not { Hold: { } hold } || hold.Session != command.Session)
        {
            return KvCommands.Lost;
        }

        writer.Put(command.Key, command.Value, command.Flags, KvLockAndTtl.Of(hold.LockIndex, "", hold.Ttl));
        return new ApplyResult();
    }
}
