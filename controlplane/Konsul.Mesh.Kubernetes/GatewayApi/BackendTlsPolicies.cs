using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Runtime;

namespace Konsul.Mesh.Kubernetes.GatewayApi;

/// <summary>The BackendTLSPolicies of one pass. It reads only those that a Gateway's route leads to.</summary>
internal sealed class BackendTlsPolicies(ClusterCache cache, IObjectSource objects)
{
    private readonly ResourceCache<CustomResource> _resources = cache.Watch(GatewayTypes.BackendTlsPolicies);
    private readonly Dictionary<string, ILookup<string, (CustomResource Policy, string? PortName)>> _targets = [];
    private readonly Dictionary<CustomResource, BackendTlsPolicy> _read = [];

    public IEnumerable<BackendTlsPolicy> Used => _read.Values;

    /// <summary>
    /// The policy of a Service's port: the oldest that names the port, or else the oldest for the whole Service. An invalid one wins too,
    /// because its requests must fail rather than go out in plaintext.
    /// </summary>
    public BackendTlsPolicy? Find(RouteSpec.Reference service, string portName)
    {
        var targets = TargetsOf(service);
        var winner = targets.FirstOrDefault(t => t.PortName == portName).Policy ?? targets.FirstOrDefault(t => t.PortName is null).Policy;
        return winner is null ? null : Read(winner);
    }

    /// <summary>Notes that a Gateway has a route to a Service, for the status of that Service's policies.</summary>
    public void AddAncestor((string Namespace, string Name) gateway, RouteSpec.Reference service)
    {
        var targets = TargetsOf(service);
        var portNames = cache.Services.Get(service.Namespace, service.Name)?.TcpPorts().Select(port => port.Name) ?? [];
        foreach (var (policy, portName) in targets)
        {
            var oldest = targets.First(target => target.PortName == portName).Policy;
            Problem? overruled = null;
            if (portName is not null && !portNames.Contains(portName))
                overruled = new("TargetNotFound", $"spec.targetRefs: Service {service.Name} has no TCP port named {portName}");
            else if (oldest != policy)
                overruled = new("Conflicted", $"spec.targetRefs: the older BackendTLSPolicy {oldest.Name()} has the same target");

            var ancestors = Read(policy).Ancestors;
            ancestors[gateway] = ancestors.GetValueOrDefault(gateway) ?? overruled;
        }
    }

    private BackendTlsPolicy Read(CustomResource policy) =>
        _read.TryGetValue(policy, out var known) ? known : _read[policy] = new BackendTlsPolicy(policy, objects);

    /// <summary>Oldest first.</summary>
    private List<(CustomResource Policy, string? PortName)> TargetsOf(RouteSpec.Reference service)
    {
        if (!_targets.TryGetValue(service.Namespace, out var byService))
        {
            var policies = _resources.InNamespace(service.Namespace)
                .OrderBy(policy => policy.CreationTimestamp())
                .ThenBy(policy => policy.Name(), StringComparer.Ordinal);
            _targets[service.Namespace] = byService = policies
                .SelectMany(BackendTlsPolicy.TargetsOf, (policy, target) => (Policy: policy, Target: target))
                .ToLookup(pair => pair.Target.Service, pair => (pair.Policy, pair.Target.PortName));
        }

        return [.. byService[service.Name]];
    }
}
