using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.State.Acl;

/// <summary>Tokens, policies, roles, auth methods and binding rules as of one index, with what is built in.</summary>
public sealed class AclView
{
    internal AclView(AclTables tables) => Tables = tables;

    internal AclTables Tables { get; }

    /// <summary>The last change of anything here, at least 1.</summary>
    public ulong Index => Math.Max(Tables.Indexes.GetValueOrDefault(AclTables.AnyKey), 1);

    /// <summary>The last change of a policy or a role, at least 1.</summary>
    public ulong GrantsIndex => Math.Max(Tables.Indexes.GetValueOrDefault(AclTables.GrantsKey), 1);

    /// <summary>When the first management token was made; 0 before.</summary>
    public ulong BootstrapIndex => Tables.Indexes.GetValueOrDefault(AclTables.BootstrapKey);

    public IEnumerable<AclToken> Tokens => Tables.Tokens.ContainsKey(AclToken.AnonymousId)
        ? Tables.Tokens.Select(t => t.Value)
        : Tables.Tokens.Select(t => t.Value).Prepend(AclToken.Anonymous);

    public IEnumerable<AclPolicy> Policies => AclPolicy.BuiltIns.Concat(Tables.Policies.Select(p => p.Value));

    public IEnumerable<AclRole> Roles => Tables.Roles.Select(r => r.Value);

    public IEnumerable<AclAuthMethod> AuthMethods => Tables.AuthMethods.Select(m => m.Value);

    public IEnumerable<AclBindingRule> BindingRules => Tables.BindingRules.Select(r => r.Value);

    /// <summary>Includes expired tokens until they are deleted.</summary>
    public AclToken? Token(string id) => Tables.Tokens.GetValueOrDefault(id) ?? (id == AclToken.AnonymousId ? AclToken.Anonymous : null);

    /// <summary>Includes expired tokens until they are deleted.</summary>
    public AclToken? TokenBySecret(string secret) =>
        Tables.Secrets.GetValueOrDefault(AclTables.SecretKey(secret)) is { } id ? Token(id) : secret == AclToken.Anonymous.SecretId ? Token(AclToken.AnonymousId) : null;

    public AclPolicy? Policy(string id) => AclPolicy.BuiltIns.FirstOrDefault(p => p.Id == id) ?? Tables.Policies.GetValueOrDefault(id);

    public AclPolicy? PolicyByName(string name) => Policies.FirstOrDefault(p => p.Name == name);

    public AclRole? Role(string id) => Tables.Roles.GetValueOrDefault(id);

    public AclRole? RoleByName(string name) => Roles.FirstOrDefault(r => r.Name == name);

    public AclAuthMethod? AuthMethod(string name) => Tables.AuthMethods.GetValueOrDefault(name);

    /// <summary>The person who got the token by logging in; null for any other token.</summary>
    public string? UsernameOf(AclToken token) => LoginDescription.UsernameOf(token, AuthMethod(token.AuthMethod));

    public AclBindingRule? BindingRule(string id) => Tables.BindingRules.GetValueOrDefault(id);

    /// <summary>The policies that make up a token's rights in a datacenter: its own, its roles', and those that identities and templates stand for.</summary>
    public IEnumerable<AclPolicy> PoliciesOf(AclToken token, string datacenter)
    {
        ArgumentNullException.ThrowIfNull(token);
        return token.Roles.Select(Role).OfType<AclRole>().Select(r => r.Grants).Prepend(token.Grants)
            .SelectMany(g => g.Policies.Select(Policy).OfType<AclPolicy>().Concat(SyntheticPolicies.Of(g)))
            .Where(p => p.Datacenters.IsEmpty || p.Datacenters.Contains(datacenter))
            .DistinctBy(p => p.Id);
    }
}
