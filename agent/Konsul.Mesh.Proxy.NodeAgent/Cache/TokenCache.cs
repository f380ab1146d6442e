using System.Runtime.CompilerServices;
using System.Text.Json;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.NodeAgents;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.NodeAgent.Servers;

namespace Konsul.Mesh.Proxy.NodeAgent.Cache;

/// <summary>Authorizes local requests with the policies that the servers resolve for each token, watched like any response.</summary>
internal sealed class TokenCache(WatchCache cache, ServerClient servers, TimeProvider time)
{
    private readonly CacheEntry _cluster = cache.Open(AgentProtocol.ClusterPath, null, pin: true);
    private readonly ConditionalWeakTable<BufferedResponse, ClusterInfo> _clusters = [];
    private readonly ConditionalWeakTable<BufferedResponse, Resolved> _callers = [];

    /// <summary>Null until a server has been reached once.</summary>
    public ClusterInfo? Cluster => _cluster.Response is { } response
        ? _clusters.GetValue(response, static r => JsonSerializer.Deserialize(r.Body.ToArray(), AgentProtocol.Default.ClusterInfo)!)
        : null;

    /// <summary>False while <see cref="Cluster"/> is only what the agent remembers.</summary>
    public bool IsClusterCurrent => cache.IsCurrent(_cluster);

    public Task ClusterChanged => _cluster.Changed.Next;

    /// <exception cref="ApiException">503: the token cannot be resolved now.</exception>
    public async Task<IAclResolver> ResolveAsync(string? token, CancellationToken cancellation)
    {
        // ACLs may have been turned on while the agent was away.
        await cache.ReadAsync(_cluster, null, cancellation);
        var cluster = Cluster ?? throw new ApiException(503, $"The agent has not joined a cluster yet: {servers.LastError}");
        if (!cluster.AclEnabled)
            return new Resolver(cluster, () => AclCaller.Unchecked);
        var entry = cache.Open(AgentProtocol.TokenPath, token);
        var result = await cache.ReadAsync(entry, token, cancellation);
        return result.Response.Status is 200 or 403
            ? new Resolver(cluster, () => CallerOf(entry.Response ?? result.Response))
            : throw new ApiException(503, $"Cannot resolve the ACL token. {result.Response.Text}");
    }

    /// <summary>Keeps a token's permissions at hand for an outage.</summary>
    public void Prefetch(string? token)
    {
        if (Cluster is not { AclEnabled: false })
            cache.Open(AgentProtocol.TokenPath, token);
    }

    public bool IsRevoked(string? token) => cache.Find(AgentProtocol.TokenPath, token)?.Response is { } known && CallerOf(known) is null;

    /// <summary>A token's cached permissions. An unknown token is denied everything.</summary>
    public IAclAuthorizer Known(string? token) => Cluster is { AclEnabled: false } ? FixedAuthorizer.AllowAll
        : CallerOf(cache.Open(AgentProtocol.TokenPath, token).Response)?.Authorizer ?? FixedAuthorizer.DenyAll;

    private AclCaller? CallerOf(BufferedResponse? response) =>
        response is { Status: 200 } && _callers.GetValue(response, Compile) is var token && !(token.Expires <= time.GetUtcNow())
            ? token.Caller
            : null;

    private Resolved Compile(BufferedResponse response)
    {
        var grants = JsonSerializer.Deserialize(response.Body.ToArray(), AgentProtocol.Default.TokenGrants)!;
        IAclAuthorizer authorizer;
        try
        {
            var rules = grants.Policies.SelectMany(policy => AclRuleParser.Parse(new AclPolicy { Id = policy.Id, Rules = policy.Rules }));
            authorizer = grants.Policies is [{ Id: AclPolicy.GlobalManagementId }]
                ? FixedAuthorizer.AllowAll
                : AclAuthorizer.Compile(rules, Cluster?.DefaultAllow == true);
        }
        catch (FormatException)
        {
            // A newer server wrote these rules, and they may deny something.
            authorizer = FixedAuthorizer.DenyAll;
        }

        return new Resolved(new AclCaller(grants.AccessorId, authorizer), grants.ExpirationTime);
    }

    private sealed record Resolved(AclCaller Caller, DateTimeOffset? Expires);

    /// <summary>For one request, whose token is already known.</summary>
    private sealed class Resolver(ClusterInfo cluster, Func<AclCaller?> caller) : IAclResolver
    {
        public bool Enabled => cluster.AclEnabled;

        public bool AllowsByDefault => cluster.DefaultAllow;

        public bool IsBootstrapped => true;

        public AclCaller? Find(string? secret) => caller();

        public Node? FindNode(string name) => null;
    }
}
