using System.Collections.Concurrent;
using k8s.Models;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.Catalog;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Deployments;

/// <summary>
/// Keeps the condition of each gate current, until its version is released. The pods and the servers have all the state, so a new leader
/// simply carries on. The servers are asked only about versions with a pod that awaits its release.
/// </summary>
internal sealed class GateReconciler(
    ClusterCache cache, VersionClient versions, DeploymentReader deployments, GateWriter writer, TimeProvider time, ILogger log)
    : IReconciler
{
    public static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);

    private const int Workers = 8;

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var queue = new WorkQueue<Workload>("Updating readiness gates", time, log);
        var closed = new ConcurrentDictionary<Workload, bool>();
        cache.Pods.Changed += OnPod;
        try
        {
            foreach (var pod in cache.Pods.All)
                OnPod(null, pod);
            await Task.WhenAll(queue.RunAsync(HandleAsync, Workers, cancellationToken), PollAsync());
        }
        finally
        {
            cache.Pods.Changed -= OnPod;
        }

        // Polling covers what happens to a pod later, unless it moves to another workload.
        void OnPod(V1Pod? old, V1Pod? now)
        {
            if (now?.AwaitsRelease() == true && (old?.AwaitsRelease() != true || Workload.Of(old) != Workload.Of(now)))
                queue.Add(Workload.Of(now));
        }

        async Task HandleAsync(Workload workload, CancellationToken cancellation)
        {
            if (await ReconcileAsync(workload, cancellation))
                closed[workload] = true;
            else
                closed.TryRemove(workload, out _);
        }

        async Task PollAsync()
        {
            while (!cancellationToken.IsCancellationRequested)
            {
                await Task.Delay(PollInterval, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                foreach (var workload in closed.Keys)
                    queue.Add(workload);
            }
        }
    }

    /// <returns>Whether a pod of it awaited its release, so that it needs another look.</returns>
    public async Task<bool> ReconcileAsync(Workload workload, CancellationToken cancellation)
    {
        if (!workload.IsDeployment)
            return await OpenStrayGateAsync(workload, cancellation);

        var pods = new DeploymentPods(cache, workload.Namespace, workload.Name);
        List<Decision> decisions = [];
        foreach (var version in pods.Unreleased)
            decisions.Add(await DecideAsync(version, pods, cancellation));

        // One version is enough to serve. Of equals it is the newest, which comes first.
        var fittest = decisions.MaxBy(one => (one.Condition.IsRelease, one.HasReadyPod, !one.IsRejected, one.IsOpen));
        foreach (var decision in decisions)
        {
            var isLastResort = ReferenceEquals(decision, fittest) && await IsLastResortAsync(decision, pods, cancellation);
            if (isLastResort && decision.Answer.IsUnavailable && decision.Pods.All(pod => pod.IsLastResort()))
                continue;

            var condition = isLastResort ? decision.Condition.AsLastResort(decision.Pods.Key) : decision.Condition;
            await writer.WriteAsync([.. decision.Pods], condition, cancellation);
        }

        return decisions.Count > 0;
    }

    private async Task<Decision> DecideAsync(IGrouping<string, V1Pod> version, DeploymentPods pods, CancellationToken cancellation)
    {
        var sibling = pods.ReleasedPodOf(version.Key);
        if (sibling is not null && GateCondition.Read(sibling) is { IsRelease: true } release)
            return new(version, new(), release);

        // One pod whose labels or annotations were edited does not release the others.
        var example = version.FirstOrDefault(pod => Guardability.Obstacle(pod, cache) is null) ?? version.First();
        var identity = Guardability.IdentityOf(example);
        var answer = identity is null ? new() : await versions.ReadAsync(identity, version.Key, cancellation);
        var decision = new Decision(version, answer, VersionTranslator.Translate(version.Key, answer, example.Namespace()));

        // A version that cannot have a trial is let through, but that does not end a rejection.
        var obstacle = sibling is null ? Guardability.Obstacle(example, cache) : $"its pod {sibling.Name()} is not held";
        var mayBeRejected = answer.IsUnavailable || decision.IsRejected;
        return obstacle is null || mayBeRejected ? decision : decision with { Condition = GateCondition.NotJudged(version.Key, obstacle) };
    }

    /// <summary>
    /// An open gate lets Kubernetes go on with the rolling update, which removes the old pods for good. So it opens only once no other
    /// ReplicaSet wants any. It then stays open until a released pod has taken over.
    /// </summary>
    private async Task<bool> IsLastResortAsync(Decision decision, DeploymentPods pods, CancellationToken cancellation)
    {
        if (decision.Condition.IsRelease)
            return false;

        var others = pods.IsServing || decision.Answer.IsDispensable ? OtherInstances.Serving
            : pods.HasReleasedPod || decision.IsOpen || await MayOthersReturnAsync() ? OtherInstances.Away
            : OtherInstances.None;
        var role = LastVersion.RoleOf(decision.Answer.Verdict, hasHold: true, others);
        return role == VersionRole.LastLeft || (role == VersionRole.StandIn && decision.IsOpen);

        async Task<bool> MayOthersReturnAsync() =>
            await deployments.WantedVersionsAsync(decision.Pods.First(), cancellation) is not { } wanted || !wanted.All(pods.IsHolding);
    }

    /// <summary>A copy of a held pod has the gate too, and no trial would ever open it.</summary>
    private async Task<bool> OpenStrayGateAsync(Workload workload, CancellationToken cancellation)
    {
        if (cache.Pods.Get(workload.Namespace, workload.Name) is not { } pod || !pod.AwaitsRelease() || pod.Version() is not null)
            return false;
        var condition = new GateCondition(GateReason.NotJudged, "The pod is not held, because it belongs to no Deployment.");
        await writer.WriteAsync([pod], condition, cancellation);
        return true;
    }

    /// <summary>A Deployment, or a pod that belongs to none.</summary>
    public sealed record Workload(string Namespace, string Name, bool IsDeployment = true)
    {
        public static Workload Of(V1Pod pod) =>
            pod.DeploymentName() is { } name ? new(pod.Namespace(), name) : new(pod.Namespace(), pod.Name(), IsDeployment: false);

        public override string ToString() => $"{Namespace}/{Name}";
    }

    /// <summary>The condition for the pods of one version, unless they are the last resort.</summary>
    private sealed record Decision(IGrouping<string, V1Pod> Pods, VersionAnswer Answer, GateCondition Condition)
    {
        public bool HasReadyPod => Pods.Any(pod => pod.HasReadyContainers());

        public bool IsOpen => Pods.Any(pod => pod.IsLastResort());

        public bool IsRejected => Answer.Verdict == VersionVerdict.Rejected;
    }
}
