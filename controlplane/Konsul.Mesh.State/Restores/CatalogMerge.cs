using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.Sessions;
using Konsul.Mesh.State.Tables;

namespace Konsul.Mesh.State.Restores;

/// <summary>
/// Restores the catalog by editing the live one, so that running instances keep their rows, indexes, ports and virtual addresses.
/// <see cref="CatalogOwners"/> sorts the instances into three kinds:
/// <list type="bullet">
/// <item>Reported ones stay as they are now, and those that have ended stay away.</item>
/// <item>Checked ones stay too. One that is missing may be dead or deleted by mistake, so it returns as critical until it passes.</item>
/// <item>The rest are data, and become what the snapshot says. Those that exist now keep their health.</item>
/// </list>
/// </summary>
internal sealed class CatalogMerge
{
    private const string NotCheckedYet = "Restored from a snapshot, and not checked since";

    private readonly StateDraft _draft;
    private readonly SnapshotOrigin _origin;
    private readonly CatalogWriter _writer;
    private readonly CatalogView _live;
    private readonly CatalogView _saved;
    private readonly CatalogOwners _liveOwners;
    private readonly CatalogOwners _savedOwners;
    private readonly SessionTables _sessions;

    public CatalogMerge(StateDraft draft, TableSet live, TableSet saved, SnapshotOrigin origin)
    {
        (_draft, _origin, _writer) = (draft, origin, new CatalogWriter(draft));
        (_live, _saved) = (new CatalogView(live.Get<CatalogTables>()), new CatalogView(saved.Get<CatalogTables>()));
        (_liveOwners, _savedOwners) = (new CatalogOwners(_live), new CatalogOwners(_saved));
        _sessions = live.Get<SessionTables>();
    }

    /// <summary>Adds to another mesh's catalog the records in which this cluster's servers announce their features.</summary>
    public static void KeepServers(StateDraft draft, CatalogView live)
    {
        var writer = new CatalogWriter(draft);
        foreach (var name in draft.Cluster.Servers.Values.Select(server => server.Name))
        {
            if (live.Instance(name, Names.ServerService) is not { } service)
                continue;

            writer.PutNode(live.Node(name)!);
            writer.PutInstance(service);
            if (live.Check(name, LivenessChecks.NodeCheckId) is { } liveness)
                writer.PutCheck(liveness);
        }
    }

    public void Run()
    {
        _draft.Catalog = _live.Tables;
        foreach (var node in _live.Nodes.Where(node => !_liveOwners.IsManaged(node.Name)))
            RemoveLaterData(node.Name);
        foreach (var node in _saved.Nodes.Where(node => !_liveOwners.IsManaged(node.Name)))
            Restore(node);
        RestoreManualAddresses();
    }

    private bool IsRunning(ServiceInstance live) =>
        _liveOwners.IsReported(live) || _liveOwners.IsChecked(live) || _live.ChecksOnly(live.Node, live.Id).Any(HasSession);

    private bool IsRunning(string node) =>
        _sessions.ByNode.From(new(node, "")).FirstOrDefault().Key.First == node || _live.InstancesOn(node).Any(IsRunning);

    private bool HasSession(HealthCheck check) => _sessions.ByCheck.From(new(check.Node, check.CheckId)).Take(1)
        .Any(bound => (bound.Key.First, bound.Key.Second) == (check.Node, check.CheckId));

    private void RemoveLaterData(string node)
    {
        foreach (var instance in _live.InstancesOn(node).Where(instance => !IsRunning(instance)))
        {
            if (_saved.Instance(node, instance.Id)?.QualifiedName != instance.QualifiedName)
                _writer.RemoveInstance(instance);
        }

        if (_saved.Node(node) is null && !IsRunning(node))
            _writer.RemoveNode(node);
    }

    private void Restore(Node node)
    {
        var instances = InstancesToRestore(node.Name);
        var isMissing = _live.Node(node.Name) is null;
        var hasEnded = _savedOwners.IsManaged(node.Name) ? _origin == SnapshotOrigin.Past
            : instances.Count == 0 && (_savedOwners.IsServer(node.Name) || WorkloadNodes.Is(node));
        if (!hasEnded && !IsRunning(node.Name))
            _writer.PutNode(node);
        if (!hasEnded && isMissing)
            RestoreChecks(node.Name, "");

        foreach (var instance in instances)
        {
            var exists = _draft.Catalog.Instances.ContainsKey(new(instance.Node, instance.Id));
            _writer.PutInstance(instance);
            if (!exists)
                RestoreChecks(instance.Node, instance.Id);
        }
    }

    private List<ServiceInstance> InstancesToRestore(string node)
    {
        var running = _live.InstancesOn(node).Where(IsRunning).ToList();
        var runningIds = running.Select(instance => instance.Id).ToHashSet(StringComparer.Ordinal);
        var takenPorts = running.Where(instance => instance.Port > 0).Select(instance => (instance.Address, instance.Port)).ToHashSet();
        var absent = _saved.InstancesOn(node).Where(instance => !runningIds.Contains(instance.Id)).ToList();
        var endedIds = absent.Where(HasEnded).Select(instance => instance.Id).ToHashSet(StringComparer.Ordinal);
        return absent.FindAll(instance => !endedIds.Contains(instance.Id) && !endedIds.Contains(AppIdOf(instance)));

        static string AppIdOf(ServiceInstance instance) => instance.Proxy?.DestinationServiceId ?? instance.Id;

        // The check of an instance would pass against the successor that has taken its port.
        bool HasEnded(ServiceInstance instance) => instance.Id == Names.ServerService
            || (_origin == SnapshotOrigin.Past && _savedOwners.IsReported(instance))
            || (_savedOwners.IsChecked(instance) && takenPorts.Contains((instance.Address, instance.Port)));
    }

    private void RestoreChecks(string node, string serviceId)
    {
        foreach (var check in _saved.ChecksOnly(node, serviceId))
        {
            if (_draft.Catalog.Checks.ContainsKey(new(node, check.CheckId)))
                continue;

            var isServerLiveness = check.CheckId == LivenessChecks.NodeCheckId && _savedOwners.IsServer(node);
            var isOutdated = _origin == SnapshotOrigin.Past && (isServerLiveness || _savedOwners.IsRun(check));
            _writer.PutCheck(isOutdated ? check with { Status = CheckStatus.Critical, Output = NotCheckedYet, StatedCause = null } : check);
        }
    }

    /// <summary>An operator's addresses are data. Those of Kubernetes Services follow their cluster.</summary>
    private void RestoreManualAddresses()
    {
        var manual = _saved.Tables.Manual;
        foreach (var (key, addresses) in _saved.Tables.Manual)
        {
            if (_origin == SnapshotOrigin.Past && addresses.IsForKubernetes())
                manual = manual.Remove(key);
        }

        foreach (var (key, addresses) in _live.Tables.Manual)
        {
            if (addresses.IsForKubernetes())
                manual = manual.Set(key, addresses);
        }

        _draft.Catalog = _draft.Catalog with { Manual = manual };
    }
}
