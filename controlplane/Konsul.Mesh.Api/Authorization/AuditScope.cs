using System.Collections.Frozen;
using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Api.Authorization;

/// <summary>
/// Collects the actor and the resources of one request for the audit log. It flows with the request, so permission checks and committed
/// commands on every API report to it without help from the handler.
/// </summary>
public sealed class AuditScope
{
    /// <summary>Bounds what a stream or an oversized transaction can add.</summary>
    private const int MaxChecks = 1024;

    private static readonly AsyncLocal<AuditScope?> Ambient = new();

    private static readonly FrozenDictionary<AclResource, string> Kinds =
        Enum.GetValues<AclResource>().ToFrozenDictionary(r => r, r => r.ToString().ToLowerInvariant());

    private readonly List<string> _resources = [];
    private int _checks;
    private bool _closed;

    /// <summary>Null when auditing is off, and outside requests.</summary>
    public static AuditScope? Current { get => Ambient.Value; set => Ambient.Value = value; }

    /// <summary>Null if no token was looked up, or it is invalid.</summary>
    public AclCaller? Caller { get; private set; }

    public bool HasInvalidToken { get; private set; }

    /// <summary>The first permission that the token lacked, such as <c>write key:a/b</c>.</summary>
    public string? MissingPermission { get; private set; }

    /// <summary>Whether the request committed a command.</summary>
    public bool Changed { get; set; }

    /// <summary>The first token is the request's own; a handler may look up others, such as a prepared query's.</summary>
    public void Identify(AclCaller? caller)
    {
        if (Caller is null && !HasInvalidToken)
            (Caller, HasInvalidToken) = (caller, caller is null);
    }

    public void AddCheck(AclResource resource, AclAccess access, string name, bool isPrefix, bool allowed)
    {
        var shown = isPrefix ? $"{Kinds[resource]}_prefix:{AclNames.Shown(resource, name)}"
            : AclNames.HasNames(resource) ? $"{Kinds[resource]}:{AclNames.Shown(resource, name)}"
            : Kinds[resource];
        if (!allowed)
            MissingPermission ??= $"{access.ToString().ToLowerInvariant()} {shown}";
        if (AclNames.HasNames(resource) && _checks < MaxChecks && Interlocked.Increment(ref _checks) <= MaxChecks)
            Add(shown);
    }

    public void Add(string resource)
    {
        lock (_resources)
        {
            if (!_closed)
                _resources.Add(resource);
        }
    }

    public string[] Resources()
    {
        lock (_resources)
        {
            return _resources.Count < 2 ? [.. _resources] : [.. _resources.Distinct(StringComparer.Ordinal)];
        }
    }

    /// <summary>Background work that the request started inherits the scope, and must not grow it forever.</summary>
    public void Close()
    {
        lock (_resources)
        {
            _closed = true;
            _resources.Clear();
        }
    }
}
