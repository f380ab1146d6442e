using k8s.Models;
using Konsul.Mesh.Kubernetes.Cni;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Tests.Cni;

public sealed class CaptureRepairTests : IDisposable
{
    private readonly FakeNode _node = new();
    private readonly RecordingLogger _log = new();
    private readonly CaptureRepair _repair;

    public CaptureRepairTests() => _repair = new CaptureRepair(_node.Pods, _node.Processes, _node, new ManualTimeProvider(), _log);

    public void Dispose() => _node.Dispose();

    [Theory]
    [InlineData("/kubepods/burstable/pod{0}/1f2e", '-')]
    [InlineData("/../../kubepods-burstable.slice/kubepods-burstable-pod{0}.slice/cri-containerd-1f2e.scope", '_')]
    public async Task Sweep_PodWithoutRules_IsCapturedOnce(string cgroup, char separator)
    {
        var pod = _node.Add(FakeNode.Pod("web"));
        _node.Start(10, cgroup.Replace("{0}", pod.Uid().Replace('-', separator), StringComparison.Ordinal), "web");

        await _repair.SweepAsync();
        await _repair.SweepAsync();

        Assert.Equal(["web"], _node.Captured);
    }

    [Fact]
    public async Task Sweep_TouchesOnlyTheSandboxOfAMeshedPod()
    {
        var meshed = _node.Add(FakeNode.Pod("web"));
        var unmeshed = _node.Add(FakeNode.Pod("plain", request: null));
        var onHost = _node.Add(FakeNode.Pod("agent"));
        onHost.Spec.HostNetwork = true;
        _node.Start(9, Cgroup(meshed), "node", startTime: 50);
        _node.Start(20, Cgroup(meshed), "web", startTime: 60);
        _node.Start(11, Cgroup(meshed), "made by the app", startTime: 70);
        _node.Start(12, $"{Cgroup(unmeshed)}/pod{meshed.Uid()}", "plain", startTime: 10);
        _node.Start(13, Cgroup(onHost), "agent");

        await _repair.SweepAsync();

        Assert.Equal(["web"], _node.Captured);
    }

    [Fact]
    public async Task Sweep_PodThatThePluginCaptured_IsLeftAlone()
    {
        _node.Start(10, Cgroup(_node.Add(FakeNode.Pod("web"))), "web");
        _node.Captured.Enqueue("web");

        await _repair.SweepAsync();

        Assert.Equal(["web"], _node.Captured);
    }

    [Fact]
    public async Task Sweep_NewSandboxWithTheOldProcessId_IsCapturedToo()
    {
        var pod = _node.Add(FakeNode.Pod("web"));
        _node.Start(10, Cgroup(pod), "first");
        await _repair.SweepAsync();

        _node.Stop(10);
        _node.Start(10, Cgroup(pod), "second", startTime: 900);
        await _repair.SweepAsync();

        Assert.Equal(["first", "second"], _node.Captured);
    }

    [Fact]
    public async Task Sweep_SandboxThatComesAfterMinutes_IsStillFound()
    {
        var pod = _node.Add(FakeNode.Pod("web"));
        for (var i = 0; i < 300; i++)
            await _repair.SweepAsync();

        _node.Start(10, Cgroup(pod), "web");
        for (var i = 0; i < 10; i++)
            await _repair.SweepAsync();

        Assert.Equal(["web"], _node.Captured);
    }

    [Fact]
    public async Task Sweep_PodWithAnInvalidRequest_IsReportedOnce_AndHindersNoOther()
    {
        _node.Start(10, Cgroup(_node.Add(FakeNode.Pod("forged", "flush ruleset"))), "forged");
        _node.Start(11, Cgroup(_node.Add(FakeNode.Pod("web"))), "web");

        await _repair.SweepAsync();
        await _repair.SweepAsync();

        Assert.Equal(["web"], _node.Captured);
        Assert.Equal(1, _log.Count(LogLevel.Warning, "shop/forged"));
    }

    private static string Cgroup(V1Pod pod) => $"/kubepods/pod{pod.Uid()}/1f2e";
}
