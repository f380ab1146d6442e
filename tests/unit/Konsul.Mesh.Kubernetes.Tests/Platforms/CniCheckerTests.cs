using k8s.Models;
using Konsul.Mesh.Kubernetes.Platforms;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Kubernetes.Tests.Cni;
using Konsul.Mesh.Model.Platforms;

namespace Konsul.Mesh.Kubernetes.Tests.Platforms;

public sealed class CniCheckerTests
{
    private readonly ResourceCache<V1Pod> _pods = new();

    [Fact]
    public void Run_NamesEachNodeThatNeedsADaemonAndLacksAReadyOne()
    {
        AddMeshed("served", hasStarted: false);
        AddDaemon("served");
        AddMeshed("absent", hasStarted: true);
        AddMeshed("unready", hasStarted: false);
        AddDaemon("unready", isReady: false);
        AddMeshed("imitated", hasStarted: false);
        AddDaemon("imitated", isOnHost: false);
        _pods.Upsert(FakeNode.Pod("plain", request: null, node: "unmeshed"));

        var findings = new CniChecker(_pods, () => new()).Run().Select(finding => (finding.Subject, finding.Severity));

        var (warning, error) = (PlatformSeverity.Warning, PlatformSeverity.Error);
        Assert.Equal([("Node absent", warning), ("Node imitated", error), ("Node unready", error)], findings);
    }

    [Theory]
    [InlineData(true, false, 1)]
    [InlineData(true, true, 0)]
    [InlineData(false, false, 0)]
    public void Run_PluginOnWithoutAReadyDaemon_WarnsBeforeAnyPodWaits(bool isOn, bool isReady, int warnings)
    {
        AddDaemon("node", isReady);

        var findings = new CniChecker(_pods, () => new() { Cni = isOn }).Run();

        Assert.Equal(warnings, findings.Count(finding => finding.Severity == PlatformSeverity.Warning));
    }

    private void AddMeshed(string node, bool hasStarted)
    {
        var pod = FakeNode.Pod($"web-{node}", node: node);
        pod.Status = new() { InitContainerStatuses = [new() { Name = "konsul-proxy", Started = hasStarted }] };
        _pods.Upsert(pod);
    }

    private void AddDaemon(string node, bool isReady = true, bool isOnHost = true)
    {
        var pod = FakeNode.Pod($"konsul-cni-{node}", request: null, node);
        pod.SetLabel("app.kubernetes.io/name", "konsul-cni");
        pod.Spec.HostNetwork = isOnHost;
        pod.Status = new() { Conditions = [new() { Type = "Ready", Status = isReady ? "True" : "False" }] };
        _pods.Upsert(pod);
    }
}
