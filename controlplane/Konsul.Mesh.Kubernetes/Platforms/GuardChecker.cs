using k8s.Models;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Deployments;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.Platforms;

namespace Konsul.Mesh.Kubernetes.Platforms;

/// <summary>Finds the guarded Deployments whose strategy, deadline or Services keep the guard from protecting them.</summary>
/// <remarks>
/// Deployments are not watched. One that had a finding is read each time, so that the finding ends with the fault. The others are read
/// when they get a new version, and otherwise seldom.
/// </remarks>
internal sealed class GuardChecker(ClusterCache cache, DeploymentReader deployments, TimeProvider time)
{
    public static readonly TimeSpan RereadInterval = TimeSpan.FromMinutes(2);

    private const string Fix = "Correct that, or remove the annotation `konsul.io/guard` from the pod template.";

    /// <summary>When the Deployment of a version was last read and had no finding.</summary>
    private Dictionary<(string Namespace, string Version), long> _soundAt = [];

    public async Task<List<PlatformFinding>> RunAsync(CancellationToken cancellation)
    {
        var newestPods = cache.Pods.All
            .Where(pod => pod.Guard() is not null && pod.DeploymentName() is not null && pod.HasReadyContainers())
            .GroupBy(pod => (pod.Namespace(), pod.DeploymentName()), (_, pods) => pods.MaxBy(pod => pod.CreationTimestamp())!);
        List<PlatformFinding> findings = [];
        Dictionary<(string Namespace, string Version), long> soundAt = [];
        foreach (var pod in newestPods)
        {
            var key = (pod.Namespace(), pod.Version()!);
            var isFresh = _soundAt.TryGetValue(key, out var readAt) && time.GetElapsedTime(readAt) < RereadInterval;
            var problems = isFresh ? [] : await ProblemsAsync(pod, cancellation);
            if (problems.Count == 0)
                soundAt[key] = isFresh ? readAt : time.GetTimestamp();
            findings.AddRange(problems.Select(problem => FindingOf(pod, problem)));
        }

        _soundAt = soundAt;
        return findings;
    }

    private static PlatformFinding FindingOf(V1Pod pod, string problem) => new(
        PlatformCheck.Guards, PlatformSeverity.Warning, $"Deployment {pod.Namespace()}/{pod.DeploymentName()}",
        $"Its guard is not fully effective: {problem}.", Fix, Namespace: pod.Namespace());

    private async Task<List<string>> ProblemsAsync(V1Pod pod, CancellationToken cancellation) =>
        Guardability.Obstacle(pod, cache) is { } obstacle
            ? [obstacle]
            : [.. Guardability.Limits(pod, await deployments.ReadAsync(pod, cancellation), cache)];
}
