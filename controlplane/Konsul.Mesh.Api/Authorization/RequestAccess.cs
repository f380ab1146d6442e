using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Acl;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Api.Authorization;

/// <summary>
/// Authorizes one request or stream. Handlers call <see cref="Require"/> before acting or responding, and filter lists with
/// <see cref="Sees"/>. After blocking they call <see cref="Renew"/>, which repeats all earlier checks. Not thread-safe.
/// </summary>
public sealed class RequestAccess
{
    private readonly IAclResolver? _acl;
    private readonly string? _secret;
    private readonly AuditScope? _audit;
    private List<Requirement>? _required;

    private readonly record struct Requirement(AclResource Resource, AclAccess Access, string Name, bool Below);

    private RequestAccess(IAclResolver? acl, string? secret, AuditScope? audit)
    {
        (_acl, _secret, _audit) = (acl, secret, audit);
        Caller = Find();
        Sees = new AclFilter(Caller.Authorizer, _acl is null ? null : _acl.FindNode);
    }

    /// <summary>For requests without a token check. Stateless, so it can be shared.</summary>
    public static RequestAccess Unchecked { get; } = new(null, null, null);

    public AclCaller Caller { get; private set; }

    /// <summary>The read filter. <see cref="Renew"/> replaces it.</summary>
    public AclFilter Sees { get; private set; }

    /// <summary>False while ACLs are off.</summary>
    public bool IsChecked => _acl is not null;

    /// <summary>What may change the result of <see cref="Renew"/>. Other tokens do not, and every pod creates one.</summary>
    public IReadOnlyList<Topic> Topics => string.IsNullOrEmpty(_secret) ? AclTopics.All : [Topic.AclGrants, Topic.AclSecret(_secret)];

    /// <exception cref="ApiException">403: no token has that secret.</exception>
    /// <param name="secret">As presented; null for the anonymous token.</param>
    public static RequestAccess Of(IAclResolver acl, string? secret) =>
        acl.Enabled ? new(acl, secret, AuditScope.Current) : AuditScope.Current is { } audit ? new(null, null, audit) : Unchecked;

    /// <summary>Like <see cref="Of"/>, but also finds a token that another server has only just issued.</summary>
    /// <exception cref="ApiException">403: no token has that secret. 500: this server cannot know whether one has.</exception>
    public static async ValueTask<RequestAccess> OfAsync(IAclResolver acl, string? secret, CancellationToken cancellation)
    {
        if (acl.Enabled && !string.IsNullOrEmpty(secret))
            await acl.CatchUpAsync(secret, cancellation);
        return Of(acl, secret);
    }

    /// <exception cref="ApiException">403: the token does not allow it.</exception>
    /// <param name="name">Ignored for cluster-wide resources.</param>
    public void Require(AclResource resource, AclAccess access, string name = "") =>
        RequireCore(new Requirement(resource, access, AclNames.HasNames(resource) ? name : "", Below: false));

    /// <summary>For a permission that the caller would not expect to need: the 403 ends with the reason.</summary>
    public void Require(AclResource resource, AclAccess access, string name, string reason)
    {
        try
        {
            Require(resource, access, name);
        }
        catch (ApiException e)
        {
            throw e.WithText($"{e.Message.TrimEnd('.')}. {reason}");
        }
    }

    /// <summary>Requires access to every possible name with this prefix.</summary>
    public void RequireBelow(AclResource resource, AclAccess access, string prefix) =>
        RequireCore(new Requirement(resource, access, prefix, Below: true));

    /// <summary>The stamp with the caller as its author. There is none while ACLs are off.</summary>
    public RevisionStamp Attribute(RevisionStamp? stamp) =>
        (stamp ?? new()) with { Actor = IsChecked ? Caller.AccessorId : "", Username = Caller.Username };

    /// <summary>A 403 that does not reveal the resource's name.</summary>
    public ApiException Refused(AclResource resource, AclAccess access) => new(403, Caller.Refusal(resource, access));

    /// <summary>Checks a permission without throwing. <see cref="Renew"/> does not repeat it.</summary>
    public bool Allows(AclResource resource, AclAccess access, string name) => Caller.Authorizer.Allows(resource, access, name);

    /// <summary>
    /// The state for looking up the owners of a write's targets. The read is linearizable unless the token allows everything.
    /// </summary>
    public async Task<StateView> ReadViewAsync(ReplicatedState state, CancellationToken cancellationToken)
    {
        if (!ReferenceEquals(Caller.Authorizer, FixedAuthorizer.AllowAll))
            await state.BarrierAsync(cancellationToken);
        return state.View;
    }

    /// <summary>Looks the token up again.</summary>
    /// <returns>Whether the token or its permissions may have changed.</returns>
    /// <exception cref="ApiException">403: the token is no longer valid, or has lost a required permission.</exception>
    public bool Renew()
    {
        if (_acl is null)
            return false;
        var before = Caller;
        Caller = Find();
        Sees = new AclFilter(Caller.Authorizer, _acl.FindNode);
        if (ReferenceEquals(Caller, before))
            return false;
        foreach (var question in _required ?? [])
            Check(question);
        return true;
    }

    private AclCaller Find() => _acl is null ? AclCaller.Unchecked : Identify(_acl.Find(_secret)) ?? throw UnknownToken(_acl);

    private static ApiException UnknownToken(IAclResolver acl) => ApiException.UnknownToken(acl.IsBootstrapped
        ? AclCaller.NotFound
        : $"ACL system must be bootstrapped before making any requests that require authorization: {AclCaller.NotFound}");

    private AclCaller? Identify(AclCaller? caller)
    {
        _audit?.Identify(caller);
        return caller;
    }

    private void RequireCore(Requirement requirement)
    {
        // No rule grants these, and they are closed without ACLs too.
        if (requirement.Resource == AclResource.Key && NamespacedKey.IsReserved(requirement.Name))
            throw new ApiException(403, "Permission denied: the keys of this namespace are reserved for the servers");
        if (_acl is null && _audit is null)
            return;
        Check(requirement);
        (_required ??= []).Add(requirement);
    }

    private void Check(in Requirement asked)
    {
        var allowed = asked.Below
            ? Caller.Authorizer.AllowsPrefix(asked.Resource, asked.Access, asked.Name)
            : Caller.Authorizer.Allows(asked.Resource, asked.Access, asked.Name);
        _audit?.AddCheck(asked.Resource, asked.Access, asked.Name, asked.Below, allowed);
        if (!allowed)
            throw new ApiException(403, Caller.Refusal(asked.Resource, asked.Access, AclNames.Shown(asked.Resource, asked.Name)));
    }
}
