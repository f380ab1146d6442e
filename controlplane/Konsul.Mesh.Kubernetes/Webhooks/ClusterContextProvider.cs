using System.Net;
using System.Text.Json.Nodes;
using k8s;
using k8s.Autorest;
using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Net;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Webhooks;

/// <summary>
/// Asks the API server rather than the cache where it can: one <c>kubectl apply</c> often labels a namespace or creates an account
/// milliseconds before the pod. The cache takes over when the API server is slow.
/// </summary>
internal sealed class ClusterContextProvider(IKubernetes client, ClusterCache cache, TimeProvider time, ILogger log)
    : IInjectionContextProvider
{
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(1);

    public async Task<InjectionContext> ReadTriggersAsync(string ns, JsonObject pod, CancellationToken cancellation)
    {
        var current = await TryAsync("namespace", token => client.CoreV1.ReadNamespaceAsync(ns, cancellationToken: token), cancellation);
        return new InjectionContext
        {
            Namespace = MetadataOf(
                current ?? cache.Namespaces.Get("", ns) ?? throw new InvalidOperationException($"cannot read namespace {ns}")),
            Services = [.. cache.Services.InNamespace(ns).Where(s => InjectionPolicy.Selects(s.Spec?.Selector, pod)).Select(MetadataOf)],
        };
    }

    public async Task<InjectionContext> CompleteAsync(InjectionContext context, string ns, JsonObject pod, CancellationToken cancellation)
    {
        var name = ServiceIdentity.AccountOf(pod);
        var account = TryAsync(
            "ServiceAccount", t => client.CoreV1.ReadNamespacedServiceAccountAsync(name, ns, cancellationToken: t), cancellation);
        var (ranges, quotas) = (ListAsync("limitranges"), ListAsync("resourcequotas"));
        var accounts = cache.ServiceAccounts.InNamespace(ns).Prepend(await account).OfType<V1ServiceAccount>();
        return context with
        {
            ServiceAccounts = [.. accounts.DistinctBy(a => a.Name()).Select(MetadataOf)],
            LimitRanges = [.. (await ranges).ObjectsAt("items")],
            ResourceQuotas = [.. (await quotas).ObjectsAt("items")],
        };

        Task<JsonObject?> ListAsync(string plural) => TryAsync(
            plural,
            t => client.CustomObjects.ListNamespacedCustomObjectAsync<JsonObject>("", "v1", ns, plural, cancellationToken: t),
            cancellation);
    }

    private static JsonObject MetadataOf(IMetadata<V1ObjectMeta> resource)
    {
        var (labels, annotations) = (Map(resource.Labels()), Map(resource.Annotations()));
        var metadata = new JsonObject { ["name"] = resource.Name(), ["labels"] = labels, ["annotations"] = annotations };
        return new JsonObject { ["metadata"] = metadata };

        static JsonObject Map(IDictionary<string, string>? map) =>
            new(map?.Select(m => KeyValuePair.Create(m.Key, (JsonNode?)m.Value)) ?? []);
    }

    private async Task<T?> TryAsync<T>(string what, Func<CancellationToken, Task<T>> read, CancellationToken cancellation)
        where T : class
    {
        using var deadline = new Deadline(ReadTimeout, time, cancellation);
        try
        {
            return await read(deadline.Token);
        }
        catch (Exception e) when (e is HttpOperationException or HttpRequestException or IOException or OperationCanceledException)
        {
            if (e is not HttpOperationException { Response.StatusCode: HttpStatusCode.NotFound } && !cancellation.IsCancellationRequested)
                log.LogWarning("Reading the pod's {What} failed: {Reason}", what, e.Message);
            return null;
        }
    }
}
