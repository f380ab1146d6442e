using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Model.Catalog;
using static Konsul.Mesh.Kubernetes.Tests.Catalog.ClusterObjects;
using static Konsul.Mesh.Kubernetes.Tests.Deployments.GuardHarness;

namespace Konsul.Mesh.Kubernetes.Tests.Deployments;

/// <summary>The catalog records of a guarded pod. Two Services select it, so it has its own records and an alias.</summary>
public sealed class HeldPodTests
{
    private const string NotReady = "critical The pod is not ready";
    private const string IsHeld = "critical " + GuardedVersions.HeldOutput;
    private const string Ready = "passing The pod is ready";
    private readonly V1Pod _pod = Held(Replica("api-v2-a"));
    private readonly V1Service[] _services = [Service(), Service("alias")];
    private readonly V1Node _node = Node("node-1", "10.0.0.1");

    [Theory]
    [InlineData("2m", "api-v2 2m")]
    [InlineData("true", "api-v2 60s")]
    [InlineData("false", " ")]
    [InlineData("soon", " ")]
    [InlineData(null, " ")]
    public void EachRecord_NamesTheVersionOnlyIfAskedTo_EvenWithManyLabels(string? guard, string expected)
    {
        _pod.Annotated(GuardAnnotation.Key, guard);
        foreach (var number in Enumerable.Range(0, 70))
            _pod.SetLabel($"b{number}", "");

        var metas = Records().OfType<CatalogService>().Select(record => record.Meta).ToList();

        var guards = metas.Select(
            meta => $"{meta.GetValueOrDefault(GuardedVersions.VersionKey)} {meta.GetValueOrDefault(GuardedVersions.GuardKey)}");
        Assert.Equal(Enumerable.Repeat(expected, 4), guards);
        Assert.All(metas, meta => Assert.InRange(meta.Count, 60, 64));
    }

    [Theory]
    [InlineData(null, false)]
    [InlineData(false, false)]
    [InlineData(null, true)]
    [InlineData(true, true)]
    public void ClosedGate_IsNeverHealthy(bool? listedAsReady, bool publishesNotReady)
    {
        Array.ForEach(_services, service => service.Spec.PublishNotReadyAddresses = publishesNotReady);
        _pod.Spec.ReadinessGates.Add(new() { ConditionType = "example.com/balancer" });
        Assert.Equal(IsHeld, Health(listedAsReady));

        _pod.Condition("ContainersReady")!.Status = "False";
        Assert.Equal(NotReady, Health(listedAsReady));

        _pod.Condition("ContainersReady")!.Status = "True";
        _pod.Metadata.DeletionTimestamp = DateTime.UnixEpoch;
        Assert.Equal("critical The pod is terminating", Health(listedAsReady));
    }

    [Fact]
    public void GateThatIsOpenAsALastResort_LeavesThePodHeld()
    {
        _pod.Status.Conditions.Add(new() { Type = GuardAnnotation.Key, Status = "True", Reason = GuardFacts.LastResortReason });
        _pod.Condition("Ready")!.Status = "True";

        Assert.Equal(IsHeld, Health(listedAsReady: true));
    }

    [Fact]
    public void EachRecord_HasTheRestartsAndTheSettingForUnjudgedVersions_EvenWithManyLabels()
    {
        _pod.Annotated(GuardAnnotation.UnjudgedKey, "hold");
        _pod.Status.ContainerStatuses = [new() { RestartCount = 2 }, new() { RestartCount = 1 }];
        foreach (var number in Enumerable.Range(0, 70))
            _pod.SetLabel($"b{number}", "");

        var metas = Records().OfType<CatalogService>().Select(record => record.Meta).ToList();

        var shown = metas.Select(meta => $"{meta[GuardedVersions.UnjudgedKey]} {meta[GuardedVersions.RestartsKey]}");
        Assert.Equal(Enumerable.Repeat("hold 3", 4), shown);
        Assert.All(metas, meta => Assert.InRange(meta.Count, 60, 64));
    }

    [Fact]
    public void OpeningGate_IsReadyAheadOfTheKubeletAndTheSlice()
    {
        Open();
        Assert.Equal(Ready, Health(listedAsReady: false));

        (_pod.Condition("Ready")!.Status, _pod.Condition("Ready")!.Reason) = ("True", null);
        Assert.Equal(Ready, Health(listedAsReady: false));

        // The node controller changes only this condition.
        _pod.Condition("Ready")!.Status = "False";
        Assert.Equal(NotReady, Health(listedAsReady: false));
    }

    [Fact]
    public void OpenGate_StillWaitsForOtherGates()
    {
        Open();
        _pod.Spec.ReadinessGates.Add(new() { ConditionType = "example.com/balancer" });

        Assert.Equal(NotReady, Health(listedAsReady: false));
    }

    [Fact]
    public void LostNode_EndsTheHoldAndTheReadiness()
    {
        _node.Status.Conditions = [new() { Type = "Ready", Status = "Unknown" }];
        Assert.Equal(NotReady, Health(listedAsReady: false));

        Open();
        Assert.Equal(NotReady, Health(listedAsReady: false));
    }

    [Fact]
    public void HeldPod_IsNoEndpointOfAServiceThatDoesNotSelectIt()
    {
        _services[0] = Service(app: "other");

        var outputs = Records().OfType<CatalogCheck>().ToDictionary(check => check.ServiceID, check => check.Output);

        Assert.Equal((KubernetesCatalog.NotAnEndpoint + "api", GuardedVersions.HeldOutput), (outputs["api"], outputs["alias"]));
    }

    private void Open() => _pod.Status.Conditions.Add(new() { Type = GuardAnnotation.Key, Status = "True" });

    /// <param name="listedAsReady">Null if no slice lists the pod yet.</param>
    private IReadOnlyList<CatalogRecord> Records(bool? listedAsReady = null)
    {
        V1EndpointSlice[] slices = listedAsReady is { } ready ? [.. _services.Select(s => Slice(s.Name(), (_pod, ready)))] : [];
        return PodTranslator.Translate(new(_pod, null, _services, slices) { Node = _node }, warning => Assert.Fail(warning.Message));
    }

    /// <summary>What all its checks say.</summary>
    private string Health(bool? listedAsReady) =>
        Assert.Single(Records(listedAsReady).OfType<CatalogCheck>().Select(check => $"{check.Status} {check.Output}").Distinct());
}
