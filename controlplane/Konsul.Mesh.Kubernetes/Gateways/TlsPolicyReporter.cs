using k8s;
using k8s.Models;
using Konsul.Mesh.Kubernetes.GatewayApi;
using Konsul.Mesh.Kubernetes.Runtime;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Gateways;

/// <summary>Writes the status of BackendTLSPolicies from the latest pass. One for each term.</summary>
internal sealed class TlsPolicyReporter(GatewayCache gateways, IKubernetes client, TimeProvider time, ILogger log)
{
    private const int Workers = 2;

    private readonly WorkQueue<(string Namespace, string Name)> _queue = new("Status update", time, log);
    private volatile Dictionary<(string, string), BackendTlsPolicy> _used = [];

    public Task RunAsync(CancellationToken cancellationToken) => _queue.RunAsync(ReportAsync, Workers, cancellationToken);

    /// <param name="used">The policies that a Gateway's route leads to.</param>
    public void Submit(IEnumerable<BackendTlsPolicy> used)
    {
        _used = used.ToDictionary(policy => (policy.Resource.Namespace(), policy.Resource.Name()));
        foreach (var policy in gateways.TlsPolicies.All)
            _queue.Add((policy.Namespace(), policy.Name()));
    }

    private async Task ReportAsync((string Namespace, string Name) key, CancellationToken cancellationToken)
    {
        if (gateways.TlsPolicies.Get(key.Namespace, key.Name) is not { } resource)
            return;

        // Another pass is on its way.
        var policy = _used.GetValueOrDefault(key);
        if (policy is not null && (policy.Resource.Uid(), policy.Resource.Generation()) != (resource.Uid(), resource.Generation()))
            return;

        var status = policy is null ? BackendTlsPolicy.StatusOfUnused(resource) : policy.Status(resource.Status, time.GetUtcNow());
        if (status is not null)
            await Conditions.WriteAsync(client, GatewayTypes.BackendTlsPolicies, resource, status, cancellationToken);
    }
}
