using System.Collections.Concurrent;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using k8s;
using k8s.Models;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Kubernetes.Trust;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging.Abstractions;
using static Konsul.Mesh.Kubernetes.Tests.Catalog.ClusterObjects;

namespace Konsul.Mesh.Kubernetes.Tests.Trust;

public sealed class TrustTests : IAsyncDisposable
{
    private readonly ClusterCache _cache = new();
    private readonly ManualTimeProvider _time = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentDictionary<string, string> _readable = new();
    private readonly ConcurrentDictionary<string, string> _written = new();
    private readonly MeshedNamespaces _meshed;
    private readonly k8s.Kubernetes _kubernetes;
    private readonly ServerClient _server;
    private Task _running = Task.CompletedTask;

    public TrustTests()
    {
        _meshed = new MeshedNamespaces(_cache);
        _kubernetes = new(new KubernetesClientConfiguration { Host = "http://kubernetes.invalid" }, new Api(_readable, _written));
        _server = new(new Api(_readable, _written), new Uri("http://server.invalid"), () => null, TimeProvider.System);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _stop.Dispose();
        _kubernetes.Dispose();
        _server.Dispose();
    }

    [Fact]
    public async Task TokenReaper_DeletesOnlyTheTokensOfPodsThatAreGone()
    {
        var (finished, successor) = (Pod("finished"), Pod("replaced"));
        (finished.Status.Phase, successor.Metadata.Uid) = ("Succeeded", "another");
        foreach (var pod in (V1Pod[])[Pod("running"), finished, successor, Pod("uncached")])
        {
            _readable[$"/api/v1/namespaces/prod/pods/{pod.Name()}"] = KubernetesJson.Serialize(pod);
            if (pod.Name() != "uncached")
                _cache.Pods.Upsert(pod);
        }

        string[] pods = ["uncached", "running", "finished", "replaced", "deleted"];
        _readable["/v1/acl/tokens"] = new JsonArray(
        [
            Token("edited", "mine {"),
            .. pods.Select(pod => Token(pod, $$"""token created via login: {"pod":"prod/{{pod}}","pod-uid":"uid-{{pod}}"}""")),
        ]).ToJsonString();

        _running = new TokenReaper(_cache.Pods, _kubernetes, _server, _time, NullLogger.Instance).RunAsync(_stop.Token);
        await UntilDeletedAsync("deleted", "finished", "replaced");
        _readable.TryRemove("/api/v1/namespaces/prod/pods/running", out _);
        _cache.Pods.Remove(Pod("running"));
        await UntilDeletedAsync("deleted", "finished", "replaced", "running");

        static JsonNode Token(string id, string description) => new JsonObject { ["AccessorID"] = id, ["Description"] = description };

        Task UntilDeletedAsync(params string[] ids) => UntilAsync((path, _) => path.Split('/')[^1], ids);
    }

    [Fact]
    public async Task RootsPublisher_FollowsNamespacesAndRotation()
    {
        foreach (var name in (string[])["konsul-system", "prod", "staging", "unmeshed"])
            _cache.Namespaces.Upsert(Namespace(name, labeled: name == "prod"));
        _readable["/v1/connect/ca/roots"] = """{"Roots":[{"RootCert":"A"}]}""";
        _readable["/api/v1/configmaps"] = """{"metadata":{"resourceVersion":"1"},"items":[]}""";

        _running = new RootsPublisher(_cache.Namespaces, _meshed, "konsul-system", _kubernetes, _server, _time, NullLogger.Instance)
            .RunAsync(_stop.Token);
        await UntilAsync(Show, "konsul-system A\n", "prod A\n");
        _cache.Pods.Upsert(Pod(ns: "staging"));
        await UntilAsync(Show, "konsul-system A\n", "prod A\n", "staging A\n");
        _readable["/v1/connect/ca/roots"] = """{"Roots":[{"RootCert":"B\n"},{"RootCert":"A"}]}""";
        await UntilAsync(Show, "konsul-system A\nB\n", "prod A\nB\n", "staging A\nB\n");

        static string Show(string path, string body) => $"{path.Split('/')[4]} {JsonNode.Parse(body)!["data"]!["ca.crt"]}";
    }

    [Fact]
    public async Task RedisSecretPublisher_CopiesOnlyThePassword()
    {
        _readable["/api/v1/namespaces/konsul-system/secrets/redis"] = """{"data":{"password":"cHc=","other":"eA=="}}""";
        _cache.Namespaces.Upsert(Namespace("unmeshed", labeled: false));

        PublishRedis(userSecret: "");
        _cache.Namespaces.Upsert(Namespace());

        await UntilAsync(
            (path, body) => $"{path} {JsonNode.Parse(body)!["data"]!.ToJsonString()}",
            """/api/v1/namespaces/prod/secrets/redis {"password":"cHc="}""");
    }

    [Fact]
    public async Task RedisSecretPublisher_WithUsers_KeepsOrGeneratesEachPassword_AndDictatesTheName()
    {
        _readable["/api/v1/namespaces/prod/secrets/own"] = """{"data":{"username":"ZGVmYXVsdA==","password":"cHc="}}""";
        _cache.Namespaces.Upsert(new() { Metadata = new() { Name = "konsul-system", Uid = "uid" } });
        _cache.Namespaces.Upsert(Namespace());
        _cache.Namespaces.Upsert(Namespace("staging"));

        PublishRedis(userSecret: "own");

        await UntilAsync(Show, "prod/secrets/own konsul.uid.prod 2", "staging/secrets/own konsul.uid.staging 64");

        static string Show(string path, string body)
        {
            var data = KubernetesJson.Deserialize<V1Secret>(body).Data;
            return $"{path.Split('/', 5)[4]} {Encoding.UTF8.GetString(data["username"])} {data["password"].Length}";
        }
    }

    [Fact]
    public async Task RedisSecretPublisher_WithUsers_EmptiesItsCopiesOnceNoPodUsesThem()
    {
        foreach (var ns in (string[])["konsul-system", "prod", "left", "foreign"])
        {
            var manager = ns == "foreign" ? "Helm" : ManagedObjects.Manager;
            _cache.Namespaces.Upsert(Namespace(ns, labeled: ns == "prod"));
            _readable[$"/api/v1/namespaces/{ns}/secrets/redis"] =
                $$$"""{"metadata":{"labels":{"app.kubernetes.io/managed-by":"{{{manager}}}"}},"data":{"password":"cHc="}}""";
        }

        var pod = Pod();
        pod.Spec.InitContainers = [new() { Env = [new() { ValueFrom = new() { SecretKeyRef = new() { Name = "redis" } } }] }];
        _cache.Pods.Upsert(pod);

        PublishRedis(userSecret: "own");
        await UntilAsync(Show, "left/secrets/redis 0", "prod/secrets/own 64");
        _cache.Pods.Remove(pod);
        await UntilAsync(Show, "left/secrets/redis 0", "prod/secrets/own 64", "prod/secrets/redis 0");

        static string Show(string path, string body) =>
            $"{path.Split('/', 5)[4]} {KubernetesJson.Deserialize<V1Secret>(body).Data["password"].Length}";
    }

    private void PublishRedis(string userSecret) => _running = new RedisSecretPublisher(
        _cache, _meshed, "konsul-system", () => new() { Redis = new() { PasswordSecret = "redis", UserSecret = userSecret } },
        _kubernetes, _time, NullLogger.Instance).RunAsync(_stop.Token);

    private async Task UntilAsync(Func<string, string, string> show, params string[] expected)
    {
        IEnumerable<string> Written() => _written.Select(w => show(w.Key, w.Value)).Order(StringComparer.Ordinal);
        await Eventually.TrueAsync(
            () =>
            {
                _time.Advance(TimeSpan.FromSeconds(1));
                return Written().SequenceEqual(expected);
            },
            () => string.Join("; ", Written()));
    }

    /// <summary>Serves fixed bodies by path, and records writes.</summary>
    private sealed class Api(ConcurrentDictionary<string, string> readable, ConcurrentDictionary<string, string> written)
        : DelegatingHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var path = request.RequestUri!.AbsolutePath;
            if (request.Method != HttpMethod.Get)
                written[path] = request.Content is null ? "" : await request.Content.ReadAsStringAsync(cancellationToken);
            var body = request.Method == HttpMethod.Get ? readable.GetValueOrDefault(path) : "{}";
            var status = body is null ? HttpStatusCode.NotFound : HttpStatusCode.OK;
            return new(status) { Content = new StringContent(body ?? ""), RequestMessage = request };
        }
    }
}
