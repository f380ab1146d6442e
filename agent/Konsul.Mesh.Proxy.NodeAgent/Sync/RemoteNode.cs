using Konsul.Mesh.Api.Features.NodeAgents;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Proxy.NodeAgent.Sync;

/// <summary>
/// What the servers have of this node: their last manifest, with the registrations that they have accepted since. Not thread-safe.
/// </summary>
/// <param name="retryInterval">How long a rejected registration is not sent again, unless it or its token changes.</param>
internal sealed class RemoteNode(string node, TimeSpan retryInterval, TimeProvider time)
{
    /// <summary>With the index that the registration gave the service in the catalog.</summary>
    private readonly Dictionary<string, (CatalogRegistration Registration, ulong Index)> _accepted = [];

    private readonly Dictionary<string, (CatalogRegistration Registration, string? Token, long At, string Reason)> _rejected = [];

    /// <summary>Null until a server has responded.</summary>
    public NodeManifest? Manifest { get; private set; }

    /// <summary>The servers' version of <see cref="Manifest"/>; empty once a registration has changed it.</summary>
    public string Version { get; private set; } = "";

    public int RejectedCount => _rejected.Count;

    public (string Id, string Reason)? FirstRejection => _rejected.Count > 0 && _rejected.Values.First() is var first
        ? (first.Registration.Service?.Id ?? "the node's checks", first.Reason)
        : null;

    public void RecordManifest(SyncResponse response)
    {
        Version = response.Version;
        Manifest = response.Manifest ?? Manifest;
    }

    /// <param name="index">The service's index in the catalog.</param>
    public void RecordAccepted(CatalogRegistration registration, ulong index)
    {
        _rejected.Remove(registration.Id);
        _accepted[registration.Id] = (registration, index);
        Version = "";
        if (registration.Service is { } service)
        {
            Manifest!.Services[service.Id] = new ServiceDigest(index, Tags: null);
        }

        foreach (var check in registration.Checks)
        {
            Manifest!.Checks[check.CheckId] = CheckDigest.Of(check);
        }
    }

    public void RecordRejected(CatalogRegistration registration, string? token, string reason) =>
        _rejected[registration.Id] = (registration, token, time.GetTimestamp(), reason);

    /// <summary>The registrations that changed locally, or are missing or modified on the servers.</summary>
    public List<CatalogRegistration> Outdated(CatalogView local, Func<CatalogRegistration, string?> tokenOf)
    {
        var checks = local.Checks(node).ToLookup(check => check.ServiceId);
        var wanted = local.InstancesOn(node).Select(service => new CatalogRegistration(service, [.. checks[service.Id]]));
        if (checks.Contains(""))
        {
            wanted = wanted.Append(new CatalogRegistration(null, [.. checks[""]]));
        }

        foreach (var id in _accepted.Keys.Concat(_rejected.Keys).Where(IsRemoved).ToList())
        {
            _accepted.Remove(id);
            _rejected.Remove(id);
        }

        return Manifest is null ? [] : [.. wanted.Where(each => !IsCurrent(each) && !IsRejected(each, tokenOf(each)))];

        bool IsRemoved(string id) => id.Length == 0 ? !checks.Contains("") : local.Instance(node, id) is null;
    }

    /// <summary>Like <see cref="Outdated"/>, for one service of the local catalog.</summary>
    /// <returns>Null if it need not be sent.</returns>
    public CatalogRegistration? IfOutdated(CatalogView local, string serviceId, Func<CatalogRegistration, string?> tokenOf)
    {
        var wanted = new CatalogRegistration(local.Instance(node, serviceId)!, [.. local.ChecksOnly(node, serviceId)]);
        return Manifest is null || IsCurrent(wanted) || IsRejected(wanted, tokenOf(wanted)) ? null : wanted;
    }

    /// <summary>The services with EnableTagOverride whose tags someone has changed in the catalog, with those tags.</summary>
    public List<ServiceInstance> Retagged(CatalogView local)
    {
        List<ServiceInstance> retagged = [];
        foreach (var (id, digest) in Manifest!.Services)
        {
            if (digest.Tags is { } tags && _accepted.TryGetValue(id, out var accepted) && accepted.Index != digest.ModifyIndex
                && local.Instance(node, id) is { EnableTagOverride: true } service
                && ReferenceEquals(service, accepted.Registration.Service) && !service.Tags.SequenceEqual(tags))
            {
                retagged.Add(service with { Tags = [.. tags] });
            }
        }

        return retagged;
    }

    private bool IsCurrent(CatalogRegistration wanted) => _accepted.TryGetValue(wanted.Id, out var accepted)
        && accepted.Registration.Defines(wanted)
        && (wanted.Service is null || Manifest!.Services.GetValueOrDefault(wanted.Id)?.ModifyIndex == accepted.Index)
        && wanted.Checks.TrueForAll(check => Manifest!.Checks.ContainsKey(check.CheckId));

    private bool IsRejected(CatalogRegistration wanted, string? token) => _rejected.TryGetValue(wanted.Id, out var last)
        && last.Registration.Defines(wanted) && last.Token == token && time.GetElapsedTime(last.At) < retryInterval;
}
