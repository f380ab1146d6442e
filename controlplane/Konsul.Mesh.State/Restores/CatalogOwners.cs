using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Collections;

namespace Konsul.Mesh.State.Restores;

/// <summary>Tells the records of one catalog that describe something running from those that are only data.</summary>
internal sealed class CatalogOwners
{
    private const string AgentMetaKey = "konsul-agent";

    private readonly CatalogView _catalog;
    private readonly HashSet<CompositeKey> _reported = [];
    private readonly HashSet<CompositeKey> _checked = [];

    public CatalogOwners(CatalogView catalog)
    {
        _catalog = catalog;
        foreach (var check in catalog.AllChecks.Where(check => check.ServiceId.Length > 0))
        {
            var key = new CompositeKey(check.Node, check.ServiceId);
            if (check.CheckId == CatalogName.CheckId(check.Namespace, LivenessChecks.AppCheckPrefix, check.ServiceId))
                _reported.Add(key);
            else if (IsRun(check))
                _checked.Add(key);
        }

        // An app and its sidecar stay or go together.
        foreach (var instance in catalog.AllInstances)
        {
            if (instance.Proxy is not { DestinationServiceId: { Length: > 0 } appId })
                continue;

            var (sidecar, app) = (KeyOf(instance), new CompositeKey(instance.Node, appId));
            if (_reported.Contains(app))
                _reported.Add(sidecar);
            else if (_checked.Contains(app) || _checked.Contains(sidecar))
                _checked.UnionWith([app, sidecar]);
        }
    }

    /// <summary>Whether a node agent or the Kubernetes controller writes the node and everything on it.</summary>
    public bool IsManaged(string node) =>
        _catalog.Node(node) is { } found && (KubernetesCatalog.IsPod(found) || found.Meta.ContainsKey(AgentMetaKey));

    public bool IsServer(string node) => _catalog.Instance(node, Names.ServerService) is not null;

    /// <summary>Whether a program keeps the record up to date, and would write it again if it were missing.</summary>
    public bool IsReported(ServiceInstance instance) =>
        instance.Id == Names.ServerService || IsManaged(instance.Node) || _reported.Contains(KeyOf(instance));

    /// <summary>Whether it was registered once, and the servers find out by a check if it runs.</summary>
    public bool IsChecked(ServiceInstance instance) => _checked.Contains(KeyOf(instance));

    /// <summary>Whether the servers update the check's status. They run no checks on the nodes of the catalog API.</summary>
    public bool IsRun(HealthCheck check) => check.Type switch
    {
        "" or "maintenance" => false,
        LivenessChecks.SidecarType => true,
        _ => IsServer(check.Node) || WorkloadNodes.Is(_catalog.Node(check.Node)),
    };

    private static CompositeKey KeyOf(ServiceInstance instance) => new(instance.Node, instance.Id);
}
