using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using k8s;
using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Deployments;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Kubernetes.Tests.Catalog;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Kubernetes.Tests.Deployments;

/// <summary>The Deployment api with its Service. The pod "api-v2-a" belongs to the ReplicaSet "api-v2".</summary>
internal sealed class GuardHarness : IDisposable
{
    private readonly ServerClient _server;
    private readonly IKubernetes _client;
    private int _created;

    public GuardHarness()
    {
        Api = new FakeWorkloadApi(Cache);
        _client = new k8s.Kubernetes(new KubernetesClientConfiguration { Host = "http://127.0.0.1:1" }, Api);
        _server = new ServerClient(Servers, new Uri("http://127.0.0.1:1"), () => null, Time);
        Versions = new VersionClient(_server, Time, NullLogger.Instance);
        Reconciler = NewReconciler();
        Cache.Services.Upsert(ClusterObjects.Service());
    }

    public ClusterCache Cache { get; } = new();

    public ManualTimeProvider Time { get; } = new();

    public FakeVersionServer Servers { get; } = new();

    public FakeWorkloadApi Api { get; }

    public ConcurrentQueue<SyncWarning> Events { get; } = [];

    public VersionClient Versions { get; }

    public DeploymentReader Deployments => new(_client, NullLogger.Instance);

    public GateReconciler Reconciler { get; set; }

    public IEnumerable<string> EventLines =>
        Events.Select(e => $"{(e.IsNormal ? "Normal" : "Warning")} {e.Reason} {e.Kind}/{e.Name}");

    /// <summary>As its ReplicaSet creates it, but injected and with ready containers.</summary>
    public static V1Pod Replica(string name, string? guard = "2m")
    {
        var (pod, version) = (ClusterObjects.Pod(name), name[..name.LastIndexOf('-')]);
        pod.SetLabel("pod-template-hash", version.Split('-')[^1]);
        pod.Metadata.OwnerReferences = [new() { Kind = "ReplicaSet", Name = version, Uid = $"uid-{version}", Controller = true }];
        pod.Status.Conditions.Add(new() { Type = "ContainersReady", Status = "True" });
        return pod.Annotated(GuardAnnotation.Key, guard);
    }

    /// <summary>Adds the gate, and what the kubelet makes of it.</summary>
    public static V1Pod Held(V1Pod pod)
    {
        pod.Spec.ReadinessGates = [new() { ConditionType = GuardAnnotation.Key }];
        (pod.Condition("Ready")!.Status, pod.Condition("Ready")!.Reason) = ("False", "ReadinessGatesNotReady");
        return pod;
    }

    public static JsonObject JsonOf(V1Pod pod) => JsonNode.Parse(KubernetesJson.Serialize(pod))!.AsObject();

    public GateReconciler NewReconciler() =>
        new(Cache, Versions, Deployments, new GateWriter(_client, Deployments, Events.Enqueue, Time), Time, NullLogger.Instance);

    public GuardAudit NewAudit() => new(Cache, Deployments, Events.Enqueue, Time, NullLogger.Instance);

    /// <summary>Admits a pod and starts it.</summary>
    /// <returns>Whether it got the gate.</returns>
    public async Task<bool> CreateAsync(string name, string? guard = "2m")
    {
        var pod = Replica(name, guard);
        var admitted = JsonOf(pod);
        Assert.Empty(await new GateInjector(Cache, Versions).ApplyAsync("prod", admitted, CancellationToken.None));
        var isGated = admitted.ObjectsAt("spec", "readinessGates").Any();
        pod.Metadata.CreationTimestamp = DateTime.UnixEpoch.AddSeconds(++_created);
        pod.Metadata.ResourceVersion = "0";
        Cache.Pods.Upsert(isGated ? Held(pod) : pod);
        return isGated;
    }

    public V1Pod Pod(string name) => Cache.Pods.Get("prod", name)!;

    public void Terminate(string name) => Api.Update(name, pod => pod.Metadata.DeletionTimestamp = DateTime.UnixEpoch);

    public Task<bool> ReconcileAsync() => Reconciler.ReconcileAsync(new("prod", "api"), CancellationToken.None);

    /// <summary>Such as "False Trial".</summary>
    public string GateOf(string name) => Pod(name).Condition(GuardAnnotation.Key) is { } gate ? $"{gate.Status} {gate.Reason}" : "";

    public string MessageOf(string name) => Pod(name).Condition(GuardAnnotation.Key)!.Message;

    public void Dispose()
    {
        _client.Dispose();
        _server.Dispose();
    }
}
