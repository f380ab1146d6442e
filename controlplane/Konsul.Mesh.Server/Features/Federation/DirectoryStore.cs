using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Log;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>
/// Keeps the known datacenters and their gateways in the log: the leader writes what it learns, and every server reads it. A follower
/// writes only a datacenter that the stored addresses do not reach, because a mesh gateway may relay none of its greetings to the leader.
/// </summary>
internal sealed class DirectoryStore(ReplicatedState state, DatacenterDirectory directory, RemoteServices services, StatusClient statuses)
    : IDisposable
{
    private HashSet<string> _loaded = [];
    private IDisposable? _following;

    /// <summary>Adds the stored datacenters that are not responding, and drops those that an operator has removed.</summary>
    public void Load()
    {
        var view = state.View;
        var stored = FederationJson.Datacenters.Ids(view).ToHashSet();
        foreach (var name in stored.Where(name => !_loaded.Contains(name) || directory.Find(name) is { IsReachable: false }))
            directory.Recall(name, [.. FederationJson.Datacenters.Read(view, name)!.Servers]);
        foreach (var name in _loaded.Except(stored))
            directory.Forget(name);
        _loaded = stored;
    }

    public async Task SaveAsync(CancellationToken cancellation)
    {
        var isLeader = state.Log.Status.Role == LogRole.Leader;
        using (_following)
            _following = isLeader ? services.Follow(directory.Others.Select(d => RemoteService.GatewaysOf(d.Name)).ToHashSet()) : null;
        foreach (var datacenter in directory.Others.Where(d => d.IsReachable))
        {
            var old = FederationJson.Datacenters.Read(state.View, datacenter.Name);
            var responding = datacenter.Servers.Except(datacenter.Silent);
            var storedAddressResponds = responding.Intersect(old?.Servers ?? []).Any();
            if (!isLeader && storedAddressResponds)
                continue;

            var gateways = services.View.Services.GetValueOrDefault(RemoteService.GatewaysOf(datacenter.Name));
            var record = new StoredDatacenter(
                [.. datacenter.Servers], gateways.IsDefault ? old?.Gateways : [.. gateways.Select(g => g.Authority()).Distinct()],
                statuses.Last(datacenter.Name)?.Members ?? old?.Members ?? [])
            {
                Features = statuses.LastFeatures(datacenter.Name) ?? old?.Features,
            };
            await FederationJson.Datacenters.SaveAsync(state, record, datacenter.Name, cancellation);
        }

        if (!isLeader)
            return;
        foreach (var expired in _loaded.Where(name => directory.Find(name) is null))
            await state.ProposeAsync(FederationJson.Datacenters.Delete(expired), cancellation);
    }

    public void Dispose() => _following?.Dispose();
}
