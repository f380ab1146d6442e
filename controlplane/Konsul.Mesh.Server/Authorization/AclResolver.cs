using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Replication;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Authorization;

/// <summary>
/// Resolves tokens against the replicated state. A token's policies are compiled on first use and again when the token or its rules
/// change. The caches are weak, so entries are collected with their records.
/// </summary>
internal sealed class AclResolver(
    ReplicatedState state, StateGate gate, ClusterSecurity security, string datacenter, TimeProvider time, ILogger<AclResolver> log)
    : IAclResolver
{
    private readonly ConditionalWeakTable<AclToken, Compiled> _callers = [];
    private readonly ConditionalWeakTable<AclPolicy, Parsed> _rules = [];

    /// <summary>Set by federation, which is created later.</summary>
    public IPrimaryTokens? Primary { get; set; }

    public bool Enabled => security.HasAcls;

    public bool AllowsByDefault => security.Current.Acl != AclMode.Deny;

    public bool IsBootstrapped => state.View.Acl.BootstrapIndex > 0;

    public Node? FindNode(string name) => state.View.Catalog.Node(name);

    public AclCaller? Find(string? secret)
    {
        var mode = security.Current.Acl;
        if (mode == AclMode.Off)
            return AclCaller.Unchecked;
        var acl = state.View.Acl;
        var token = string.IsNullOrEmpty(secret) ? acl.Token(AclToken.AnonymousId) : acl.TokenBySecret(secret);
        if (token is null || token.IsExpired(time.GetUtcNow()))
            return null;
        if (_callers.TryGetValue(token, out var known) && known.GrantsIndex == acl.GrantsIndex && known.Mode == mode)
            return known.Caller;
        // A new caller makes each of the token's streams translate again, so it needs a change of the token's own rules.
        AclPolicy[] policies = [.. acl.PoliciesOf(token, datacenter)];
        (string, string)[] rules = [.. policies.Select(p => (p.Id, p.Rules))];
        var caller = known?.Mode == mode && known.Rules.SequenceEqual(rules)
            ? known.Caller
            : new AclCaller(token.Id, Compile(policies, mode)) { AuthMethod = token.AuthMethod, Username = acl.UsernameOf(token) };
        _callers.AddOrUpdate(token, new Compiled(acl.GrantsIndex, mode, rules, caller));
        return caller;
    }

    public async ValueTask CatchUpAsync(string secret, CancellationToken cancellation)
    {
        if (IsKnown())
            return;
        await gate.CatchUpAsync("the ACL token", cancellation);
        if (!IsKnown() && Primary is { } primary)
            await primary.WaitForAsync(secret, cancellation);

        bool IsKnown() => state.View.Acl.TokenBySecret(secret) is not null;
    }

    private IAclAuthorizer Compile(AclPolicy[] policies, AclMode mode)
    {
        // A management token needs no rule lookups.
        if (policies is [{ Id: AclPolicy.GlobalManagementId }])
            return FixedAuthorizer.AllowAll;
        try
        {
            var rules = policies.SelectMany(p => _rules.GetValue(p, static policy => new Parsed(AclRuleParser.Parse(policy))).Rules);
            return AclAuthorizer.Compile(rules, mode == AclMode.Allow);
        }
        catch (FormatException e)
        {
            // Rules are validated before they are stored, so a newer version wrote these. Fail closed: they may contain a deny.
            log.LogError("Cannot parse an ACL policy; denying all requests from tokens that use it: {Reason}", e.Message);
            return FixedAuthorizer.DenyAll;
        }
    }

    private sealed record Compiled(ulong GrantsIndex, AclMode Mode, (string Policy, string Text)[] Rules, AclCaller Caller);

    private sealed record Parsed(ImmutableArray<AclRule> Rules);
}
