using System.Net;
using System.Text.Json.Nodes;
using k8s;
using k8s.Autorest;
using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Runtime;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Clusters;

/// <summary>Applies the release's server count, and the KonsulCluster if there is one, to the servers' StatefulSet.</summary>
internal sealed class ClusterReconciler : IReconciler
{
    /// <summary>The StatefulSet is polled, because a watch would need more permissions.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(3);

    private readonly IKubernetes _kubernetes;
    private readonly ResourceCache<CustomResource> _clusters;
    private readonly ServerScaler _scaler;
    private readonly string _namespace;
    private readonly TimeProvider _time;
    private readonly ILogger _log;

    public ClusterReconciler(IKubernetes kubernetes, ClusterCache cache, ServerClient server, string ns, TimeProvider time, ILogger log)
    {
        (_kubernetes, _namespace, _time, _log) = (kubernetes, ns, time, log);
        _clusters = cache.Watch(ClusterSpec.Type);
        _scaler = new ServerScaler(server, cache.Pods, DeleteClaimAsync);
    }

    public required AgentSet Agents { get; init; }

    public required bool HasExternalServers { get; init; }

    public required bool HasTraceEndpoint { get; init; }

    /// <summary>The injector's settings under the KonsulCluster. Works on every replica, not only on the leader.</summary>
    public InjectorConfig Overlay(InjectorConfig config) =>
        ClusterSpec.Active(_clusters, _namespace) is { } cluster ? new ClusterSpec(cluster.Spec).Overlay(config) : config;

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var queue = new WorkQueue<string>("Cluster reconciliation", _time, _log);
        void OnChanged(CustomResource? old, CustomResource? current) => queue.Add(ServerSet.Name);
        using var timer = _time.CreateTimer(_ => queue.Add(ServerSet.Name), null, TimeSpan.Zero, Interval);
        _clusters.Changed += OnChanged;
        try
        {
            await queue.RunAsync((_, token) => ReconcileAsync(token), cancellationToken);
        }
        finally
        {
            _clusters.Changed -= OnChanged;
        }
    }

    private async Task ReconcileAsync(CancellationToken cancellationToken)
    {
        var active = ClusterSpec.Active(_clusters, _namespace);
        var spec = new ClusterSpec(active?.Spec);
        var (set, waiting) = HasExternalServers ? default : await ConvergeAsync(spec, cancellationToken);
        string[] failures = await Agents.ApplyAsync(spec.WantsAgents, cancellationToken) is { } why ? [$"spec.agent.mode: {why}"] : [];
        var now = _time.GetUtcNow();
        foreach (var cluster in _clusters.All)
        {
            var status = StatusOf(cluster);
            if (!JsonNode.DeepEquals(status, cluster.Status))
                await WriteStatusAsync(cluster, status, cancellationToken);
        }

        JsonObject StatusOf(CustomResource cluster)
        {
            if (cluster.Namespace() != _namespace)
                return ClusterStatus.Ignored(cluster, $"must be in namespace {_namespace}", now);
            if (active is null || cluster.Uid() != active.Uid())
                return ClusterStatus.Ignored(cluster, "an older KonsulCluster applies", now);
            if (HasExternalServers)
                return ClusterStatus.WithoutServers(active, [.. spec.UnappliedWithoutServers(HasTraceEndpoint), .. failures], now);
            return set is null
                ? ClusterStatus.Ignored(cluster, $"the chart's StatefulSet {ServerSet.Name} was not found", now)
                : ClusterStatus.Of(active, set, waiting, now, failures);
        }
    }

    /// <summary>Takes steps until there is none left that can be taken now.</summary>
    private async Task<(ServerSet? Set, string? Waiting)> ConvergeAsync(ClusterSpec spec, CancellationToken cancellationToken)
    {
        V1StatefulSet live;
        try
        {
            live = await _kubernetes.AppsV1.ReadNamespacedStatefulSetAsync(
                ServerSet.Name, _namespace, cancellationToken: cancellationToken);
        }
        catch (HttpOperationException e) when (e.Response.StatusCode == HttpStatusCode.NotFound)
        {
            return (null, null);
        }

        while (ServerSet.From(live) is { } set)
        {
            var (next, waiting) = await StepAsync(set, spec, cancellationToken);
            if (set.PatchTo(next, live.ResourceVersion()) is not { } patch)
                return (set, waiting ?? await _scaler.ApplyDefaultAllowAsync(set, cancellationToken));
            live = await _kubernetes.AppsV1.PatchNamespacedStatefulSetAsync(
                new V1Patch(patch.ToJsonString(), V1Patch.PatchType.StrategicMergePatch), ServerSet.Name, _namespace,
                cancellationToken: cancellationToken);
            if (next.Replicas != set.Replicas)
                _log.LogInformation("Scaled the servers from {From} to {To}.", set.Replicas, next.Replicas);
            if (!next.Env.SequenceEqual(set.Env))
                _log.LogInformation("Restarting the servers with these overrides: {Variables}", string.Join(", ", next.Env));
        }

        return (null, null);
    }

    private async Task<(ServerSet Next, string? Waiting)> StepAsync(ServerSet set, ClusterSpec spec, CancellationToken cancellationToken)
    {
        try
        {
            return await _scaler.StepAsync(set, spec, cancellationToken);
        }
        catch (Exception e) when (e is ServerException or HttpRequestException)
        {
            var name = ServerSet.PodName(set.Members - 1);
            _log.LogWarning("Cannot remove {Server} yet: {Reason}", name, e.Message);
            return (set, $"cannot remove {name} yet: {e.Message}");
        }
    }

    private async Task DeleteClaimAsync(string name, CancellationToken cancellationToken)
    {
        try
        {
            await _kubernetes.CoreV1.DeleteNamespacedPersistentVolumeClaimAsync(name, _namespace, cancellationToken: cancellationToken);
        }
        catch (HttpOperationException e) when (e.Response.StatusCode == HttpStatusCode.NotFound)
        {
            // An earlier attempt deleted it.
        }
    }

    private async Task WriteStatusAsync(CustomResource cluster, JsonObject status, CancellationToken cancellationToken)
    {
        var patch = new JsonArray(new JsonObject { ["op"] = "add", ["path"] = "/status", ["value"] = status });
        try
        {
            await _kubernetes.CustomObjects.PatchNamespacedCustomObjectStatusAsync(
                new V1Patch(patch.ToJsonString(), V1Patch.PatchType.JsonPatch), ClusterSpec.Type.Group, ClusterSpec.Type.Version,
                cluster.Namespace(), ClusterSpec.Type.Plural, cluster.Name(), cancellationToken: cancellationToken);
        }
        catch (HttpOperationException e) when (e.Response.StatusCode == HttpStatusCode.NotFound)
        {
            // It was deleted meanwhile.
        }
    }
}
