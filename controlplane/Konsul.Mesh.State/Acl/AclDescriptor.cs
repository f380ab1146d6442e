using System.Text.Json.Serialization;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.State.Deadlines;
using Konsul.Mesh.State.Tables;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.State.Acl;

internal sealed class AclDescriptor : Table<AclTables>, ITrigger<DeadlineExpired>
{
    public AclDescriptor()
        : base(AclTables.Empty, AclJson.Default, RecordKind.Acl)
    {
        Command<BootstrapAcl>(70, "bootstrap_acl", AclCommands.Apply);
        Command<SetAcl<AclToken>>(71, "set_acl_token", AclCommands.Apply);
        Command<SetAcl<AclPolicy>>(72, "set_acl_policy", AclCommands.Apply);
        Command<SetAcl<AclRole>>(73, "set_acl_role", AclCommands.Apply);
        Command<SetAcl<AclAuthMethod>>(74, "set_acl_auth_method", AclCommands.Apply);
        Command<SetAcl<AclBindingRule>>(75, "set_acl_binding_rule", AclCommands.Apply);
        Command<DeleteAcl>(76, "delete_acl", AclCommands.Apply);

        JsonMap(70, "AclTokens", t => t.Tokens, r => r.Id, (t, map) =>
            t with { Tokens = map, Secrets = t.Secrets.Rebuild(map.Values, r => AclTables.SecretKey(r.SecretId), r => r.Id) },
            ConsumerOf);
        JsonMap(71, "AclPolicies", t => t.Policies, r => r.Id, (t, map) => t with { Policies = map });
        JsonMap(72, "AclRoles", t => t.Roles, r => r.Id, (t, map) => t with { Roles = map });
        JsonMap(73, "AclAuthMethods", t => t.AuthMethods, r => r.Id, (t, map) => t with { AuthMethods = map });
        JsonMap(74, "AclBindingRules", t => t.BindingRules, r => r.Id, (t, map) => t with { BindingRules = map });
        IndexMap(75, "AclIndexes", t => t.Indexes, (t, map) => t with { Indexes = map });
    }

    public void On(StateDraft draft, DeadlineExpired change)
    {
        if (change.Kind == DeadlineKind.AclToken)
        {
            AclCommands.RemoveToken(draft, change.Key);
        }
    }

    /// <summary>The token of a login is charged to the service or node that logged in.</summary>
    private static Consumer ConsumerOf(AclToken token)
    {
        var identity = token.Grants.ServiceIdentities.FirstOrDefault()?.ServiceName
            ?? token.Grants.NodeIdentities.FirstOrDefault()?.NodeName;
        return new(RecordKind.Acl, token.AuthMethod.Length == 0 ? "" : identity ?? token.AuthMethod);
    }
}

internal static class AclDraft
{
    extension(StateDraft draft)
    {
        public AclTables Acl { get => draft.Tables.Get<AclTables>(); set => draft.Tables.Set(value); }
    }
}

[JsonSourceGenerationOptions(IgnoreReadOnlyProperties = true, RespectNullableAnnotations = true)]
[JsonSerializable(typeof(BootstrapAcl))]
[JsonSerializable(typeof(SetAcl<AclToken>))]
[JsonSerializable(typeof(SetAcl<AclPolicy>))]
[JsonSerializable(typeof(SetAcl<AclRole>))]
[JsonSerializable(typeof(SetAcl<AclAuthMethod>))]
[JsonSerializable(typeof(SetAcl<AclBindingRule>))]
[JsonSerializable(typeof(DeleteAcl))]
internal sealed partial class AclJson : JsonSerializerContext;
