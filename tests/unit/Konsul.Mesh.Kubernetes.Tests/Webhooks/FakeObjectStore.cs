using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Text.Json.Nodes;
using k8s;
using Konsul.Mesh.Injection;

namespace Konsul.Mesh.Kubernetes.Tests.Webhooks;

/// <summary>An API server in memory with GET, PUT and the JSON Patch operation "add". Keys are the paths after the API version.</summary>
internal sealed class FakeObjectStore
{
    private readonly ConcurrentDictionary<string, string> _objects = new();
    private int _version;

    /// <summary>Runs before each write, and fails it by returning a status.</summary>
    public Func<HttpMethod, HttpStatusCode?> BeforeWrite { get; set; } = _ => null;

    /// <summary>Awaited before each request.</summary>
    public Func<Task> Delay { get; set; } = () => Task.CompletedTask;

    public string this[string key]
    {
        get => _objects[key];
        set
        {
            var item = JsonNode.Parse(value)!;
            (item["metadata"] ??= new JsonObject())["resourceVersion"] =
                Interlocked.Increment(ref _version).ToString(CultureInfo.InvariantCulture);
            _objects[key] = item.ToJsonString();
        }
    }

    public IKubernetes CreateClient() =>
        new k8s.Kubernetes(new KubernetesClientConfiguration { Host = "http://127.0.0.1:1" }, new Handler(this));

    private static JsonNode Patch(JsonNode item, JsonNode patch)
    {
        foreach (var operation in patch.AsArray())
        {
            var path = operation.TextAt("path")!.Split('/')[1..];
            var parent = path[..^1].Aggregate(item, (node, step) => (int.TryParse(step, out var index) ? node[index] : node[step])!);
            parent[path[^1]] = operation.TextAt("value");
        }

        return item;
    }

    private HttpStatusCode Apply(HttpMethod method, string key, string? body)
    {
        if (!_objects.ContainsKey(key))
            return HttpStatusCode.NotFound;
        if (body is null)
            return HttpStatusCode.OK;
        if (BeforeWrite(method) is { } failure)
            return failure;
        var item = method == HttpMethod.Put ? JsonNode.Parse(body)! : Patch(JsonNode.Parse(this[key])!, JsonNode.Parse(body)!);
        if (item.TextAt("metadata", "resourceVersion") != JsonNode.Parse(this[key]).TextAt("metadata", "resourceVersion"))
            return HttpStatusCode.Conflict;
        this[key] = item.ToJsonString();
        return HttpStatusCode.OK;
    }

    private sealed class Handler(FakeObjectStore store) : DelegatingHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            await store.Delay().WaitAsync(cancellationToken);
            var key = request.RequestUri!.AbsolutePath.Split("/v1/", 2)[1];
            var status = store.Apply(
                request.Method, key, request.Content is null ? null : await request.Content.ReadAsStringAsync(cancellationToken));
            var content = new StringContent(status == HttpStatusCode.OK ? store[key] : "{}");
            return new HttpResponseMessage(status) { RequestMessage = request, Content = content };
        }
    }
}
