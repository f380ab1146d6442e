using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Configuration;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Authorization;

/// <summary>
/// Resolves by the tokens of the state. What a token's policies allow together is compiled at its first use, and again when the token, a policy
/// or a role has changed; whatever nobody refers to any more is forgotten with it.
/// </summary>
internal sealed class AclResolver(ReplicatedState state, AclSettings settings, string datacenter, TimeProvider time, ILogger<AclResolver> log) : IAclResolver
{
    private readonly ConditionalWeakTable<AclToken, Compiled> _callers = [];
    private readonly ConditionalWeakTable<AclPolicy, Parsed> _rules = [];

    public bool Enabled => settings.Enabled;

    public bool AllowsByDefault => !settings.Enabled || settings.AllowsByDefault;

    public bool IsBootstrapped => state.View.Acl.BootstrapIndex > 0;

    public Node? FindNode(string name) => state.View.Catalog.Node(name);

    public AclCaller? Find(string? secret)
    {
        if (!settings.Enabled)
            return AclCaller.Unchecked;
        var acl = state.View.Acl;
        var token = string.IsNullOrEmpty(secret) ? acl.Token(AclToken.AnonymousId) : acl.TokenBySecret(secret);
        if (token is null || token.IsExpired(time.GetUtcNow()))
            return null;
        if (_callers.TryGetValue(token, out var known) && known.GrantsIndex == acl.GrantsIndex)
            return known.Caller;
        var caller = new AclCaller(token.Id, Compile([.. acl.PoliciesOf(token, datacenter)])) { AuthMethod = token.AuthMethod };
        _callers.AddOrUpdate(token, new Compiled(acl.GrantsIndex, caller));
        return caller;
    }

    private IAclAuthorizer Compile(IReadOnlyList<AclPolicy> policies)
    {
        // What a management token asks is not worth looking rules up for.
        if (policies is [{ Id: AclPolicy.GlobalManagementId }])
            return FixedAuthorizer.AllowAll;
        try
        {
            var rules = policies.SelectMany(p => _rules.GetValue(p, static policy => new Parsed(AclRuleParser.Parse(policy))).Rules);
            return AclAuthorizer.Compile(rules, AllowsByDefault);
        }
        catch (FormatException e)
        {
            // Rules are read before they are stored, so a newer program wrote them. They may deny something.
            log.LogError("Cannot parse an ACL policy; denying all requests from tokens that use it: {Reason}", e.Message);
            return FixedAuthorizer.DenyAll;
        }
    }

    private sealed record Compiled(ulong GrantsIndex, AclCaller Caller);

    private sealed record Parsed(ImmutableArray<AclRule> Rules);
}
