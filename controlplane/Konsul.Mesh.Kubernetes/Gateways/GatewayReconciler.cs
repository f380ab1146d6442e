using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using k8s;
using k8s.Models;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.GatewayApi;
using Konsul.Mesh.Kubernetes.Runtime;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Gateways;

/// <summary>
/// Provisions the Gateways of the latest pass, and writes their status and that of their classes and ListenerSets. One for each term.
/// </summary>
internal sealed class GatewayReconciler(
    ClusterCache cache, GatewayCache gateways, IKubernetes client, Func<InjectorConfig> config, TimeProvider time, ILogger log)
{
    private const int Workers = 4;

    private readonly WorkQueue<(string Namespace, string Name)> _queue = new("Provisioning a Gateway", time, log);
    private readonly GatewayProvisioner _provisioner = new(client, time);

    /// <summary>A digest of the objects that were last applied, and of the versions that they then had.</summary>
    private readonly ConcurrentDictionary<(string, string), string> _applied = new();
    private volatile Dictionary<(string, string), GatewayState> _gateways = [];
    private volatile List<(CustomResource Class, Problem? Rejected)> _classes = [];

    public Task RunAsync(CancellationToken cancellationToken) => _queue.RunAsync(
        (key, token) => key.Namespace.Length == 0 ? ReportClassAsync(key.Name, token) : ReconcileAsync(key, token),
        Workers, cancellationToken);

    public void Submit(Dictionary<(string, string), GatewayState> states, List<(CustomResource Class, Problem? Rejected)> classes)
    {
        (_gateways, _classes) = (states, classes);
        var known = gateways.Gateways.All.Concat(classes.Select(c => c.Class)).Select(r => (r.Namespace() ?? "", r.Name()));
        foreach (var key in known.Union(_applied.Keys))
            _queue.Add(key);
    }

    private async Task ReportClassAsync(string name, CancellationToken cancellationToken)
    {
        if (_classes.Find(c => c.Class.Name() == name) is ({ } resource, var rejected))
        {
            var status = GatewayStatus.OfClass(resource, rejected, time.GetUtcNow());
            await WriteAsync(GatewayCache.ClassType, resource, status, cancellationToken);
        }
    }

    private async Task ReconcileAsync((string Namespace, string Name) key, CancellationToken cancellationToken)
    {
        var resource = gateways.Gateways.Get(key.Namespace, key.Name);
        if (resource is null || !gateways.IsOurs(resource))
        {
            if (resource is null && _applied.ContainsKey(key))
                await ReportOrphansAsync(key, cancellationToken);
            _applied.TryRemove(key, out _);
            if (resource is not null && resource.DeletionTimestamp() is null && gateways.ServiceOf(resource) is not null)
                await _provisioner.DeleteAsync(resource, cancellationToken);
            return;
        }

        // Another pass is on its way.
        if (_gateways.GetValueOrDefault(key) is not { IsPending: false } gateway
            || (gateway.Resource.Uid(), gateway.Resource.Generation()) != (resource.Uid(), resource.Generation()))
            return;

        var service = gateways.ServiceOf(resource);
        var failure = await ProvisionAsync(key, gateway, service, cancellationToken);
        var pods = cache.Pods.InNamespace(key.Namespace).Where(pod => pod.GetLabel(Annotations.Gateway) == gateway.Workload).ToList();
        var status = GatewayStatus.Of(gateway, resource.Status, service, pods, failure, time.GetUtcNow());
        await WriteAsync(GatewayCache.GatewayType, resource, status, cancellationToken);
        foreach (var set in gateway.Sets)
            await ReportSetAsync(set, gateway, failure, cancellationToken);
        await _provisioner.RefreshMountsAsync(gateway, pods, cancellationToken);
        if (failure is not null)
            throw new InvalidOperationException(failure.Message);
    }

    private async Task ReportOrphansAsync((string, string) deleted, CancellationToken cancellationToken)
    {
        foreach (var set in gateways.ListenerSets.All.Where(set => GatewayCache.ParentOf(set) == deleted))
            await WriteAsync(GatewayTypes.ListenerSets, set, GatewayStatus.OfOrphan(set, time.GetUtcNow()), cancellationToken);
    }

    private async Task ReportSetAsync(ListenerSetState set, GatewayState gateway, Problem? failure, CancellationToken cancellationToken)
    {
        var resource = gateways.ListenerSets.Get(set.Resource.Namespace(), set.Resource.Name());
        if (resource is null || (resource.Uid(), resource.Generation()) != (set.Resource.Uid(), set.Resource.Generation()))
            return;

        var status = GatewayStatus.OfSet(set, gateway, resource.Status, failure, time.GetUtcNow());
        await WriteAsync(GatewayTypes.ListenerSets, resource, status, cancellationToken);
    }

    /// <summary>Applies the objects if they should differ, or if anyone has changed or deleted one.</summary>
    private async Task<Problem?> ProvisionAsync(
        (string, string) key, GatewayState gateway, V1Service? service, CancellationToken cancellationToken)
    {
        var ns = cache.Namespaces.Get("", gateway.Namespace);
        var user = ProxyUser.InNamespace(annotation => ns?.GetAnnotation(annotation));
        var objects = GatewayObjects.Of(gateway, user, config());
        var versions = (
            gateway.Deployment?.Uid(), gateway.Deployment?.Generation(), gateway.Certificates?.ResourceVersion(),
            service?.ResourceVersion(), cache.ServiceAccounts.Get(gateway.Namespace, gateway.Workload)?.Uid());
        var digest = GatewayCache.Digest($"{versions}{string.Concat(objects.Select(o => o.Body.ToJsonString()))}");
        if (_applied.GetValueOrDefault(key) == digest)
            return null;

        _applied.TryRemove(key, out _);
        var failure = await _provisioner.ApplyAsync(gateway, objects, cancellationToken);
        if (failure is null)
            _applied[key] = digest;
        return failure;
    }

    private Task WriteAsync(ResourceType type, CustomResource resource, JsonObject status, CancellationToken cancellationToken) =>
        status.All(field => JsonNode.DeepEquals(field.Value, resource.Status?[field.Key] ?? new JsonArray()))
            ? Task.CompletedTask
            : Conditions.WriteAsync(client, type, resource, status, cancellationToken);
}
