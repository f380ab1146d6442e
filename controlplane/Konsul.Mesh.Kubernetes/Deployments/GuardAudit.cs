using k8s.Models;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Runtime;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Deployments;

/// <summary>
/// Posts an event on a workload whose guard does nothing, or less than it should. Each version is audited once, when the containers of
/// one of its pods are ready: by then, a Service that was applied together with the workload exists.
/// </summary>
internal sealed class GuardAudit(
    ClusterCache cache, DeploymentReader deployments, Action<SyncWarning> record, TimeProvider time, ILogger log) : IReconciler
{
    private const int MaxRemembered = 10_000;

    /// <summary>The UIDs of the pods' owners, or of pods that have none.</summary>
    private readonly HashSet<string> _audited = [];

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var queue = new WorkQueue<(string Namespace, string Name)>("Auditing a guard", time, log);
        cache.Pods.Changed += OnPod;
        try
        {
            foreach (var pod in cache.Pods.All)
                OnPod(null, pod);
            await queue.RunAsync((key, token) => AuditAsync(cache.Pods.Get(key.Namespace, key.Name), token), cancellationToken);
        }
        finally
        {
            cache.Pods.Changed -= OnPod;
        }

        void OnPod(V1Pod? old, V1Pod? now)
        {
            if (now?.Guard() is not null && now.HasReadyContainers())
                queue.Add((now.Namespace(), now.Name()));
        }
    }

    public async Task AuditAsync(V1Pod? pod, CancellationToken cancellation)
    {
        if (_audited.Count == MaxRemembered)
            _audited.Clear();
        if (pod?.Guard() is null || !_audited.Add(pod.Owner()?.Uid ?? pod.Uid()))
            return;

        var deployment = await deployments.ReadAsync(pod, cancellation);
        if (Guardability.Obstacle(pod, cache) is { } obstacle)
        {
            Warn("GuardIgnored", obstacle);
            return;
        }

        foreach (var limit in Guardability.Limits(pod, deployment, cache))
            Warn("GuardLimited", limit);

        // An event is posted only once, so the version's name makes each release repeat the warning.
        void Warn(string reason, string text)
        {
            var message = pod.Version() is { } version ? $"Version {version}: {text}" : text;
            var workload = deployment?.Reference ?? pod.Owner();
            record(workload is null ? SyncWarning.On(pod, reason, message) : SyncWarning.On(workload, pod.Namespace(), reason, message));
        }
    }
}
