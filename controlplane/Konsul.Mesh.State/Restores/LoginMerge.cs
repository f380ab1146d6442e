using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.Deadlines;
using Konsul.Mesh.State.Kv;
using Konsul.Mesh.State.Tables;

namespace Konsul.Mesh.State.Restores;

/// <summary>
/// Keeps the tokens of logins since the snapshot, and revives none that has ended. A restore must also undo a login that only a later
/// rule allowed. The identity behind a token is not stored, so a token is kept only if the rules that issued it are the snapshot's.
/// </summary>
internal static class LoginMerge
{
    private const string AppRoleMethod = "approle";
    private static readonly string AppRolePrefix = NamespacedKey.Of(NamespacedKey.System, "approle/roles/");

    public static void Run(StateDraft draft, TableSet live, SnapshotOrigin origin)
    {
        var (now, then) = (new AclView(live.Get<AclTables>()), new AclView(draft.Acl));
        foreach (var token in Logins(then).Where(token => origin == SnapshotOrigin.Past && now.Token(token.Id) is null))
            AclCommands.RemoveToken(draft, token.Id);

        foreach (var tokens in Logins(now).Where(token => then.Token(token.Id) is null).GroupBy(token => token.AuthMethod))
        {
            var changedAt = FirstChange(now, then, tokens.Key);
            if (tokens.Key == AppRoleMethod)
                changedAt = Math.Min(changedAt, FirstAppRoleChange(live.Get<KvTables>(), draft.Kv));

            foreach (var token in tokens.Where(token => token.CreateIndex < changedAt && IsAsIssued(token, now, then)))
                Keep(draft, live, token);
        }

        draft.Acl = draft.Acl with { Indexes = draft.Acl.Indexes.Set(AclTables.AnyKey, draft.Index) };
    }

    private static IEnumerable<AclToken> Logins(AclView acl) => acl.Tokens.Where(token => token.AuthMethod.Length > 0);

    /// <summary>
    /// The index from which an auth method may have issued tokens that it would not issue after the restore. That is the creation of a
    /// binding rule that the snapshot lacks. A record shows only its last edit, so any other difference counts from the start.
    /// </summary>
    private static ulong FirstChange(AclView now, AclView then, string method)
    {
        var savedRules = then.BindingRules.Where(rule => rule.AuthMethod == method);
        if (!IsSame(now.AuthMethod(method), then.AuthMethod(method)) || savedRules.Any(rule => !IsSame(now.BindingRule(rule.Id), rule)))
            return 0;
        var added = now.BindingRules.Where(rule => rule.AuthMethod == method && then.BindingRule(rule.Id) is null);
        return added.Select(rule => rule.CreateIndex).DefaultIfEmpty(ulong.MaxValue).Min();
    }

    /// <summary>The same for AppRole, whose roles are keys.</summary>
    private static ulong FirstAppRoleChange(KvTables now, KvTables then)
    {
        var savedRoles = KvView.Under(then.Entries, AppRolePrefix);
        if (savedRoles.Any(role => now.Entries.GetValueOrDefault(role.Key)?.ModifyIndex != role.Value.ModifyIndex))
            return 0;
        var added = KvView.Under(now.Entries, AppRolePrefix).Where(role => !then.Entries.ContainsKey(role.Key));
        return added.Select(role => role.Value.CreateIndex).DefaultIfEmpty(ulong.MaxValue).Min();
    }

    private static bool IsSame(AclRecord? now, AclRecord? then) => Content(now) == Content(then);

    private static AclRecord? Content(AclRecord? record) =>
        record is null ? null : WithoutReviewer(record) with { Description = "", CreateIndex = 0, ModifyIndex = 0 };

    /// <summary>The controller renews the token with which the servers call Kubernetes. It does not decide who may log in.</summary>
    private static AclRecord WithoutReviewer(AclRecord record)
    {
        if (record is not AclAuthMethod { Type: "kubernetes" } method)
            return record;
        try
        {
            var config = JsonNode.Parse(method.Config) as JsonObject;
            config?.Remove("ServiceAccountJWT");
            return method with { Config = config?.ToJsonString() ?? method.Config };
        }
        catch (JsonException)
        {
            return record;
        }
    }

    /// <summary>Rules bind by name, so a renamed policy or role is one that they never gave. A missing one may have held a deny.</summary>
    private static bool IsAsIssued(AclToken token, AclView now, AclView then) => token.ModifyIndex == token.CreateIndex
        && token.Grants.Policies.All(id => now.Policy(id)?.Name == then.Policy(id)?.Name)
        && token.Roles.All(id => now.Role(id)?.Name == then.Role(id)?.Name);

    private static void Keep(StateDraft draft, TableSet live, AclToken token)
    {
        var (acl, secret) = (draft.Acl, AclTables.SecretKey(token.SecretId));
        if (acl.Secrets.ContainsKey(secret))
            return;
        draft.Acl = acl with { Tokens = acl.Tokens.Set(token.Id, token), Secrets = acl.Secrets.Set(secret, token.Id) };
        draft.CopyDeadline(live, DeadlineKind.AclToken, token.Id);
    }
}
