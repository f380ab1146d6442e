using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.State.Collections;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Deadlines;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Tables;

namespace Konsul.Mesh.State.Acl;

/// <summary>Applies ACL commands. The proposer validates rules and links; a dangling link grants nothing.</summary>
internal static class AclCommands
{
    public static ApplyResult Apply(StateDraft draft, BootstrapAcl command)
    {
        var last = draft.Acl.Indexes.GetValueOrDefault(AclTables.BootstrapKey);
        if (last != 0 && command.ResetIndex != last)
        {
            return ApplyResult.Fail(ApplyFailure.Conflict, $"ACL bootstrap no longer allowed (reset index: {last})");
        }

        var result = Apply(draft, new SetAcl<AclToken> { Record = command.Token, IsNew = true });
        if (result.Success)
        {
            Touch(draft, AclTables.BootstrapKey);
        }

        return result;
    }

    public static ApplyResult Apply(StateDraft draft, SetAcl<AclToken> command)
    {
        var (acl, token) = (draft.Acl, command.Record);
        var old = acl.Tokens.GetValueOrDefault(token.Id);
        if (token.SecretId.Length == 0 || (acl.Secrets.GetValueOrDefault(AclTables.SecretKey(token.SecretId)) is { } holder && holder != token.Id))
        {
            return ApplyResult.Fail(ApplyFailure.Invalid, "Invalid Token: its SecretID is empty or in use");
        }

        // The anonymous token exists before it is first stored.
        var first = command with { IsNew = command.IsNew || (old is null && token.Id == AclToken.AnonymousId) };
        var result = Set(draft, acl.Tokens, first, AclJson.Default.AclToken, tokens => acl with
        {
            Tokens = tokens,
            Secrets = (old is null ? acl.Secrets : acl.Secrets.Remove(AclTables.SecretKey(old.SecretId))).Set(AclTables.SecretKey(token.SecretId), token.Id),
        });
        if (!ReferenceEquals(acl, draft.Acl))
        {
            draft.Topics.UnionWith([Topic.AclSecret(token.SecretId), Topic.AclSecret((old ?? token).SecretId)]);
        }

        if (result.Success && old is null && token.ExpirationTime is { } end)
        {
            DeadlineTable.Set(draft, DeadlineKind.AclToken, token.Id, end > token.CreateTime ? end - token.CreateTime : TimeSpan.Zero);
        }

        return result;
    }

    public static ApplyResult Apply(StateDraft draft, SetAcl<AclPolicy> command)
    {
        var (acl, policy) = (draft.Acl, command.Record);
        if (AclPolicy.BuiltIns.FirstOrDefault(p => p.Id == policy.Id) is { } builtIn)
        {
            return ApplyResult.Fail(ApplyFailure.Invalid, $"Changing the builtin {builtIn.Name} policy is not permitted");
        }

        return AclPolicy.BuiltIns.Any(p => p.Name == policy.Name) || acl.Policies.Any(p => p.Value.Name == policy.Name && p.Key != policy.Id)
            ? ApplyResult.Fail(ApplyFailure.Invalid, $"Invalid Policy: A Policy with Name \"{policy.Name}\" already exists")
            : Set(draft, acl.Policies, command, AclJson.Default.AclPolicy, map => acl with { Policies = map }, AclTables.GrantsKey);
    }

    public static ApplyResult Apply(StateDraft draft, SetAcl<AclRole> command)
    {
        var (acl, role) = (draft.Acl, command.Record);
        return acl.Roles.Any(r => r.Value.Name == role.Name && r.Key != role.Id)
            ? ApplyResult.Fail(ApplyFailure.Invalid, $"Invalid Role: A Role with Name \"{role.Name}\" already exists")
            : Set(draft, acl.Roles, command, AclJson.Default.AclRole, roles => acl with { Roles = roles }, AclTables.GrantsKey);
    }

    public static ApplyResult Apply(StateDraft draft, SetAcl<AclAuthMethod> command)
    {
        var acl = draft.Acl;
        return Set(draft, acl.AuthMethods, command, AclJson.Default.AclAuthMethod, methods => acl with { AuthMethods = methods });
    }

    public static ApplyResult Apply(StateDraft draft, SetAcl<AclBindingRule> command)
    {
        var acl = draft.Acl;
        return acl.AuthMethods.ContainsKey(command.Record.AuthMethod)
            ? Set(draft, acl.BindingRules, command, AclJson.Default.AclBindingRule, rules => acl with { BindingRules = rules })
            : ApplyResult.Fail(ApplyFailure.Invalid, $"auth method \"{command.Record.AuthMethod}\" not found");
    }

    public static ApplyResult Apply(StateDraft draft, DeleteAcl command)
    {
        var (acl, id) = (draft.Acl, command.Id);
        switch (command.Kind)
        {
            case AclKind.Token:
                RemoveToken(draft, id);
                break;
            case AclKind.Policy when acl.Policies.ContainsKey(id):
                draft.Acl = acl with { Policies = acl.Policies.Remove(id) };
                Touch(draft, AclTables.GrantsKey);
                break;
            case AclKind.Role when acl.Roles.ContainsKey(id):
                draft.Acl = acl with { Roles = acl.Roles.Remove(id) };
                Touch(draft, AclTables.GrantsKey);
                break;
            case AclKind.AuthMethod when acl.AuthMethods.ContainsKey(id):
                var rules = acl.BindingRules.Where(r => r.Value.AuthMethod == id).Aggregate(acl.BindingRules, static (map, r) => map.Remove(r.Key));
                draft.Acl = acl with { AuthMethods = acl.AuthMethods.Remove(id), BindingRules = rules };
                foreach (var token in acl.Tokens.Where(t => t.Value.AuthMethod == id).ToList())
                {
                    RemoveToken(draft, token.Key);
                }

                Touch(draft);
                break;
            case AclKind.BindingRule when acl.BindingRules.ContainsKey(id):
                draft.Acl = acl with { BindingRules = acl.BindingRules.Remove(id) };
                Touch(draft);
                break;
        }

        return new ApplyResult();
    }

    /// <summary>Deletes a token if it exists.</summary>
    public static void RemoveToken(StateDraft draft, string id)
    {
        if (draft.Acl.Tokens.TryGetValue(id, out var token))
        {
            draft.Acl = draft.Acl with { Tokens = draft.Acl.Tokens.Remove(id), Secrets = draft.Acl.Secrets.Remove(AclTables.SecretKey(token.SecretId)) };
            DeadlineTable.Remove(draft, DeadlineKind.AclToken, id);
            draft.Topics.Add(Topic.AclSecret(token.SecretId));
            Touch(draft);
        }
    }

    private static ApplyResult Set<T>(
        StateDraft draft, PersistentMap<string, T> rows, SetAcl<T> command, JsonTypeInfo<T> type, Func<PersistentMap<string, T>, AclTables> put,
        params string[] indexes)
        where T : AclRecord
    {
        var old = rows.GetValueOrDefault(command.Record.Id);
        if (command.Record.Id.Length == 0 || (command.IsNew && old is not null))
        {
            return ApplyResult.Fail(ApplyFailure.Invalid, $"the ID \"{command.Record.Id}\" is empty or already in use");
        }

        if (!command.IsNew && old is null)
        {
            return ApplyResult.Fail(ApplyFailure.NotFound, $"ID \"{command.Record.Id}\" not found");
        }

        var record = WithIndexes(command.Record, old?.CreateIndex ?? draft.Index, draft.Index);
        if (old is null || !StateDraft.Same(old, WithIndexes(record, old.CreateIndex, old.ModifyIndex), type))
        {
            draft.Acl = put(rows.Set(record.Id, record));
            Touch(draft, indexes);
        }

        return new ApplyResult();
    }

    private static T WithIndexes<T>(T record, ulong created, ulong modified)
        where T : AclRecord => (T)((AclRecord)record with { CreateIndex = created, ModifyIndex = modified });

    private static void Touch(StateDraft draft, params string[] indexes)
    {
        var touched = indexes.Append(AclTables.AnyKey).Aggregate(draft.Acl.Indexes, (map, key) => map.Set(key, draft.Index));
        draft.Acl = draft.Acl with { Indexes = touched };
        draft.Topics.Add(Topic.Acl);
        if (indexes.Contains(AclTables.GrantsKey))
        {
            draft.Topics.Add(Topic.AclGrants);
        }
    }
}
