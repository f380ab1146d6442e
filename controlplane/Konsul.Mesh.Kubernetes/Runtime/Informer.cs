using System.Net;
using System.Text.Json;
using System.Text.Json.Serialization;
using k8s;
using k8s.Autorest;
using k8s.Models;
using Konsul.Mesh.Net;
using Konsul.Mesh.Telemetry.Conditions;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Runtime;

/// <summary>Keeps a cache current with list and watch requests. The cache keeps its contents while the API server is unreachable.</summary>
internal sealed class Informer<T>(IKubernetes client, ResourceType type, ResourceCache<T> cache, TimeProvider time, ILogger log)
    where T : class, IKubernetesObject<V1ObjectMeta>
{
    private const int PageSize = 500;
    private const int WatchSeconds = 300;
    private static readonly TimeSpan MissingTypeInterval = TimeSpan.FromSeconds(2);
    private readonly TaskCompletionSource _synced = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly string? _selector = type.Name is null
        ? type.FieldSelector
        : $"metadata.name={type.Name}{(type.Namespace is null ? "" : $",metadata.namespace={type.Namespace}")}";
    private string? _version;
    private bool _isMissing;
    private bool _hasListed;

    private readonly Condition _failing = new(log, "background-job", Condition.RemoveCause);

    /// <summary>Completes after the first list. A type that is not installed counts as empty.</summary>
    public Task Synced => _synced.Task;

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        for (var failures = 0; !cancellationToken.IsCancellationRequested;)
        {
            var delay = Backoff.After(1);
            try
            {
                _version ??= await ListIfInstalledAsync(cancellationToken);
                _isMissing = _version is null;
                _hasListed |= !_isMissing;
                _synced.TrySetResult();
                if (_isMissing)
                    delay = MissingTypeInterval;
                else
                    await WatchAsync(cancellationToken);
                failures = 0;
                _failing.Clear();
            }
            catch (Exception e)
            {
                // An expired resource version (410) or one that a restored API server does not know yet needs a new list.
                if (e is not (HttpRequestException or IOException or OperationCanceledException
                    or HttpOperationException { Response.StatusCode: HttpStatusCode.TooManyRequests }
                    or KubernetesException { Status.Code: (int)HttpStatusCode.TooManyRequests }))
                    _version = null;
                if (failures > 0)
                    _failing.Fail($"Watching {type} fails: {e.Message}");
                if (++failures % 30 == 2 && !cancellationToken.IsCancellationRequested)
                    log.LogWarning("Watching {Type} failed, retrying: {Reason}", type, e.Message);
                delay = Backoff.After(failures);
            }

            await Task.Delay(delay, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Drops what no reconciler reads; it is often half of an object's size.</summary>
    private static T Trim(T item)
    {
        item.Metadata.ManagedFields = null;
        item.Metadata.Annotations?.Remove("kubectl.kubernetes.io/last-applied-configuration");
        return item;
    }

    /// <returns>The resource version, or null if none of the type's versions is installed.</returns>
    private async Task<string?> ListIfInstalledAsync(CancellationToken cancellationToken)
    {
        try
        {
            string? version = null;
            foreach (var apiVersion in type.Versions)
                version ??= await ListIfServedAsync(apiVersion, cancellationToken);
            cache.IsForbidden = false;
            if (version is null)
                cache.Replace([]);
            return version;
        }
        catch (HttpOperationException e) when (e.Response.StatusCode == HttpStatusCode.Forbidden && type.IsOptional && !_hasListed)
        {
            if (!_isMissing)
                log.LogWarning("The controller may not list {Type}, so they have no effect. Add them to its ClusterRole.", type);
            cache.IsForbidden = true;
            return null;
        }
    }

    /// <summary>A 404 can also come from a load balancer, so only discovery can show that a version is not served.</summary>
    private async Task<string?> ListIfServedAsync(string apiVersion, CancellationToken cancellationToken)
    {
        try
        {
            return await ListAsync(apiVersion, cancellationToken);
        }
        catch (HttpOperationException e) when (e.Response.StatusCode == HttpStatusCode.NotFound && type.IsCustom)
        {
            if (!_isMissing && await IsServedAsync(apiVersion, cancellationToken))
                throw;
            return null;
        }
    }

    private async Task<bool> IsServedAsync(string apiVersion, CancellationToken cancellationToken)
    {
        var groups = await client.Apis.GetAPIVersionsAsync(cancellationToken);
        if (!groups.Groups.Any(group => group.Name == type.Group && group.Versions.Any(v => v.Version == apiVersion)))
            return false;
        var resources = await client.CustomObjects.GetAPIResourcesAsync(type.Group, apiVersion, cancellationToken);
        return resources.Resources.Any(resource => resource.Name == type.Plural);
    }

    private async Task<string> ListAsync(string apiVersion, CancellationToken cancellationToken)
    {
        var items = new List<T>();
        for (string? next = null; ;)
        {
            using var response = type.Namespace is { } ns
                ? await client.CustomObjects.ListNamespacedCustomObjectWithHttpMessagesAsync<Page>(
                    type.Group, apiVersion, ns, type.Plural, continueParameter: next, fieldSelector: _selector, limit: PageSize,
                    cancellationToken: cancellationToken)
                : await client.CustomObjects.ListClusterCustomObjectWithHttpMessagesAsync<Page>(
                    type.Group, apiVersion, type.Plural, continueParameter: next, fieldSelector: _selector, limit: PageSize,
                    cancellationToken: cancellationToken);
            items.AddRange(response.Body.Items.Select(Trim));
            next = response.Body.Metadata.ContinueProperty;
            if (string.IsNullOrEmpty(next))
            {
                cache.ApiVersion = apiVersion;
                cache.Replace(items);
                return response.Body.Metadata.ResourceVersion;
            }
        }
    }

    private async Task WatchAsync(CancellationToken cancellationToken)
    {
        // The server ends the watch in time, unless the connection died silently.
        using var deadline = new Deadline(TimeSpan.FromSeconds(WatchSeconds + 30), time, cancellationToken);
        var events = client.CustomObjects.WatchListClusterCustomObjectAsync(
            type.Group, cache.ApiVersion, type.Plural, allowWatchBookmarks: true, resourceVersion: _version, timeoutSeconds: WatchSeconds,
            fieldSelector: _selector, onError: e => throw e, cancellationToken: deadline.Token);
        await foreach (var (kind, value) in events)
        {
            var item = Trim(KubernetesJson.Deserialize<T>((JsonElement)value));
            if (kind == WatchEventType.Deleted)
                cache.Remove(item);
            else if (kind is WatchEventType.Added or WatchEventType.Modified)
                cache.Upsert(item);
            _version = item.ResourceVersion();
        }
    }

    private sealed record Page(
        [property: JsonPropertyName("metadata")] V1ListMeta Metadata,
        [property: JsonPropertyName("items")] List<T> Items);
}
