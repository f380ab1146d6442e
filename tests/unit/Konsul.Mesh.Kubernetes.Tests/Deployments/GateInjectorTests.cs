using System.Text.Json.Nodes;
using k8s.Models;
using Konsul.Mesh.Contracts.Rollouts;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Deployments;
using Konsul.Mesh.Kubernetes.Tests.Catalog;
using Konsul.Mesh.Kubernetes.Tests.Webhooks;
using Konsul.Mesh.Kubernetes.Webhooks;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Kubernetes.Tests.Deployments;

public sealed class GateInjectorTests : IDisposable
{
    private readonly GuardHarness _mesh = new();

    public void Dispose() => _mesh.Dispose();

    [Fact]
    public async Task FirstInstallationAndItsScaling_GetNoGateAndAskTheServersOnce()
    {
        Assert.False(await _mesh.CreateAsync("api-v1-a"));
        Assert.False(await _mesh.CreateAsync("api-v1-b"));
        Assert.Equal(1, _mesh.Servers.Queries);
    }

    [Theory]
    [InlineData(Servers.Up)]
    [InlineData(Servers.Down)]
    public async Task RejectedVersion_IsGatedEvenIfItIsTheOnlyOne(Servers servers)
    {
        _mesh.Servers.Set("api-v2", VersionState.Rejected);
        _mesh.Servers.State = servers;

        Assert.True(await _mesh.CreateAsync("api-v2-a"));
    }

    [Theory]
    [InlineData("2m", true)]
    [InlineData("true", true)]
    [InlineData("false", false)]
    [InlineData(null, false)]
    public async Task NewVersion_IsGatedIfItAsks(string? guard, bool isGated)
    {
        await _mesh.CreateAsync("api-v1-a", guard: null);

        Assert.Equal(isGated, await _mesh.CreateAsync("api-v2-a", guard));
    }

    [Fact]
    public async Task NewVersion_WhileNoOldPodServes_GetsNoGate()
    {
        await _mesh.CreateAsync("api-v1-a");
        await _mesh.CreateAsync("api-v1-b");
        await _mesh.CreateAsync("api-canary-v1-a");
        _mesh.Terminate("api-v1-a");
        _mesh.Api.Update("api-v1-b", pod => pod.Condition("Ready")!.Status = "False");

        Assert.False(await _mesh.CreateAsync("api-v2-a"));
    }

    [Fact]
    public async Task ScalingDuringATrial_GatesOnlyTheNewVersion()
    {
        await _mesh.CreateAsync("api-v1-a");
        await _mesh.CreateAsync("api-v2-a");
        _mesh.Servers.State = Servers.Hanging;

        Assert.False(await _mesh.CreateAsync("api-v1-b"));
        _mesh.Servers.State = Servers.Up;
        Assert.True(await _mesh.CreateAsync("api-v2-b"));
    }

    [Theory]
    [InlineData("prod/api", false)]
    [InlineData("staging/api", true)]
    public async Task Rollback_GetsNoGateIfThisServiceReleasedTheVersion(string service, bool isGated)
    {
        await _mesh.CreateAsync("api-v2-a");
        _mesh.Servers.Set("api-v1", VersionState.Released, service: service);

        Assert.Equal(isGated, await _mesh.CreateAsync("api-v1-a"));
    }

    [Fact]
    public async Task FailedQuery_AdmitsThePodWithAGate()
    {
        await _mesh.CreateAsync("api-v1-a");
        _mesh.Servers.State = Servers.Down;

        Assert.True(await _mesh.CreateAsync("api-v2-a"));
    }

    [Fact]
    public async Task HangingServers_DelayAdmissionByUnderASecond()
    {
        await _mesh.CreateAsync("api-v1-a");
        _mesh.Servers.State = Servers.Hanging;

        var admission = _mesh.CreateAsync("api-v2-a");
        await _mesh.Time.FireAsync(TimeSpan.FromSeconds(0.8));

        Assert.True(await admission);
    }

    [Theory]
    [InlineData("value", "must be \"true\", \"false\" or a duration")]
    [InlineData("bare", "no effect on a pod without a Deployment")]
    [InlineData("stateful", "no effect on a StatefulSet")]
    [InlineData("hash", "no effect on a ReplicaSet")]
    [InlineData("service", "no Service selects")]
    public async Task PodThatCannotBeGuarded_IsAdmittedWithAWarning(string flaw, string expected)
    {
        await _mesh.CreateAsync("api-v1-a");
        var pod = GuardHarness.Replica("api-v2-a", flaw == "value" ? "soon" : "2m");
        pod.Owner()!.Kind = flaw == "stateful" ? "StatefulSet" : "ReplicaSet";
        pod.Owner()!.Controller = flaw != "bare";
        pod.SetLabel("pod-template-hash", flaw == "hash" ? null : "v2");
        pod.SetLabel("app", flaw == "service" ? "other" : "api");

        var result = await AdmitAsync(PlainJsonOf(pod));

        Assert.True(result.IsAllowed);
        Assert.Contains(expected, Assert.Single(result.Warnings), StringComparison.Ordinal);
        Assert.Null(GatesIn(result));
    }

    [Fact]
    public async Task PodWithAServicePort_IsGatedWithoutAService()
    {
        await _mesh.CreateAsync("api-v1-a");
        _mesh.Cache.Services.Remove(ClusterObjects.Service());
        var pod = GuardHarness.Replica("api-v2-a").Annotated(Annotations.ServicePort, "web");

        Assert.NotNull(GatesIn(await AdmitAsync(PlainJsonOf(pod))));
    }

    [Theory]
    [InlineData(Annotations.TransparentProxy, false)]
    [InlineData(Annotations.TransparentProxy, true)]
    [InlineData(Annotations.Library, false)]
    [InlineData(Annotations.Library, true)]
    [InlineData(Annotations.Proxyless, false)]
    [InlineData(Annotations.Proxyless, true)]
    public async Task EachKindOfPod_GetsTheGateOnceBesideItsOwn(string kind, bool isInjected)
    {
        await _mesh.CreateAsync("api-v1-a");
        var model = GuardHarness.Replica("api-v2-a").Annotated(Annotations.TransparentProxy, null).Annotated(kind, "true");
        model.Spec.ReadinessGates = [new() { ConditionType = "example.com/balancer" }];
        var pod = PlainJsonOf(model);
        if (isInjected)
            PodInjector.Inject(pod, new(), new());

        var first = await AdmitAsync(pod);
        pod["spec"]!["readinessGates"] = GatesIn(first)?.DeepClone();
        var reinvoked = await AdmitAsync(pod);

        Assert.Equal("""[{"conditionType":"example.com/balancer"},{"conditionType":"konsul.io/guard"}]""", GatesIn(first)?.ToJsonString());
        Assert.Empty(first.Warnings);
        Assert.Null(GatesIn(reinvoked));
    }

    private static JsonNode? GatesIn(AdmissionResult result) =>
        result.Patch!.SingleOrDefault(operation => operation.TextAt("path") == "/spec/readinessGates")?["value"];

    private static JsonObject PlainJsonOf(V1Pod pod)
    {
        pod.Spec.InitContainers = null;
        return GuardHarness.JsonOf(pod.Annotated(Annotations.Status, null));
    }

    private async Task<AdmissionResult> AdmitAsync(JsonObject pod)
    {
        var api = new FakeObjectStore { ["namespaces/prod"] = """{"metadata":{"name":"prod","labels":{"konsul.io/inject":"enabled"}}}""" };
        using var client = api.CreateClient();
        using var configs = new InjectorConfigSource(new InjectorConfig());
        var contexts = new ClusterContextProvider(client, _mesh.Cache, _mesh.Time, NullLogger.Instance);
        var webhook = new InjectionWebhook(configs, contexts, "konsul-system") { Guard = new GateInjector(_mesh.Cache, _mesh.Versions) };
        return await webhook.MutateAsync(new("CREATE", "", "Pod", "prod", "", pod, null, DryRun: false), CancellationToken.None);
    }
}
