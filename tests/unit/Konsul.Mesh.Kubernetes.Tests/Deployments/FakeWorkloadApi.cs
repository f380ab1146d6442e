using System.Collections.Concurrent;
using System.Net;
using System.Text.Json.Nodes;
using k8s;
using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Runtime;

namespace Konsul.Mesh.Kubernetes.Tests.Deployments;

/// <summary>An API server that has one Deployment to read, and merges conditions into the status of the cache's pods.</summary>
internal sealed class FakeWorkloadApi(ClusterCache cache) : DelegatingHandler
{
    private int _version;

    /// <summary>Null if the controller may not read it.</summary>
    public JsonObject? Deployment { get; set; } = JsonNode.Parse("""
        {"kind": "Deployment", "metadata": {"name": "api", "uid": "uid-deployment"},
         "spec": {"selector": {"matchLabels": {"app": "api"}}, "template": {"metadata": {"annotations": {"konsul.io/guard": "2m"}}}}}
        """)!.AsObject();

    /// <summary>The replicas that each of its ReplicaSets wants.</summary>
    public Dictionary<string, int> ReplicaSets { get; } = new() { ["api-v1"] = 1, ["api-v2"] = 1 };

    /// <summary>The bodies of the patches that were applied.</summary>
    public ConcurrentQueue<JsonNode> Patches { get; } = [];

    /// <summary>Changes a copy, as a watch delivers one.</summary>
    public void Update(string name, Action<V1Pod> change)
    {
        var pod = KubernetesJson.Deserialize<V1Pod>(KubernetesJson.Serialize(cache.Pods.Get("prod", name)));
        change(pod);
        pod.Metadata.ResourceVersion = $"{Interlocked.Increment(ref _version)}";
        cache.Pods.Upsert(pod);
    }

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var (status, body) = (request.Method.Method, request.RequestUri!.AbsolutePath.Split('/')) switch
        {
            ("GET", [.., "prod", "deployments", "api"]) => (Deployment is null ? HttpStatusCode.Forbidden : HttpStatusCode.OK, Deployment),
            ("GET", [.., "prod", "replicasets"]) => (HttpStatusCode.OK, ListReplicaSets(request.RequestUri)),
            ("PATCH", [.., "prod", "pods", var name, "status"]) => (await PatchAsync(name, request.Content!, cancellationToken), null),
            _ => throw new InvalidOperationException($"unexpected {request.Method} {request.RequestUri}"),
        };
        return new HttpResponseMessage(status) { RequestMessage = request, Content = new StringContent(body?.ToJsonString() ?? "{}") };
    }

    /// <summary>Another Deployment's ReplicaSet has the same labels.</summary>
    private JsonObject ListReplicaSets(Uri uri)
    {
        Assert.Contains("labelSelector=app=api", Uri.UnescapeDataString(uri.Query), StringComparison.Ordinal);
        var items = ReplicaSets.Select(set => Item(set.Key, set.Value, "uid-deployment")).Append(Item("api-canary-v1", 1, "uid-other"));
        return new() { ["items"] = new JsonArray([.. items]) };

        static JsonNode Item(string name, int replicas, string owner) => JsonNode.Parse($$"""
            {"metadata": {"name": "{{name}}", "ownerReferences": [{"uid": "{{owner}}"}]}, "spec": {"replicas": {{replicas}} } }
            """)!;
    }

    private async Task<HttpStatusCode> PatchAsync(string name, HttpContent content, CancellationToken cancellationToken)
    {
        Assert.Equal("application/strategic-merge-patch+json", content.Headers.ContentType?.MediaType);
        var patch = JsonNode.Parse(await content.ReadAsStringAsync(cancellationToken))!;
        if (cache.Pods.Get("prod", name) is not { } stored)
            return HttpStatusCode.NotFound;
        if (patch.TextAt("metadata", "resourceVersion") is { } version && version != stored.ResourceVersion())
            return HttpStatusCode.Conflict;

        var conditions = patch.ObjectsAt("status", "conditions").Select(c => KubernetesJson.Deserialize<V1PodCondition>(c.ToJsonString()));
        Patches.Enqueue(patch);
        Update(name, pod => pod.Status.Conditions = [.. conditions.UnionBy(pod.Status.Conditions, condition => condition.Type)]);
        return HttpStatusCode.OK;
    }
}
