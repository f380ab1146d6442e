using k8s.Models;
using Konsul.Mesh.Kubernetes.Platforms;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.Platforms;
using static Konsul.Mesh.Kubernetes.Tests.Catalog.ClusterObjects;

namespace Konsul.Mesh.Kubernetes.Tests.Platforms;

public sealed class RefusedPodCheckerTests
{
    private const string Release = "konsul-system";
    private const string Autopilot = "linux capability 'NET_ADMIN' on container 'konsul-init' not allowed; Autopilot only allows";
    private const string PodSecurity = "violates PodSecurity \"baseline:latest\": container \"konsul-init\" must not include \"NET_ADMIN\"";
    private const string Constraint = "unable to validate against any security context constraint: provider restricted-v2: ";
    private const string NetAdmin = Constraint + ".initContainers[0].capabilities.add: Invalid value: \"NET_ADMIN\"";
    private const string OutOfRange = ": must be in the ranges: [2000, 2999]";

    private static readonly DateTime Now = new(2030, 1, 1, 12, 0, 0, DateTimeKind.Utc);

    private readonly ResourceCache<V1Pod> _pods = new();

    [Theory]
    [InlineData("prod", Autopilot, "--workload-policies=allow-net-admin")]
    [InlineData("unlabeled", PodSecurity, "`cni.enabled=true`, exempt the namespace")]
    [InlineData("prod", NetAdmin, "a security context constraint that allows root and NET_ADMIN")]
    [InlineData("prod", Constraint + ".initContainers[0].runAsUser: Invalid value: 5995" + OutOfRange, "konsulctl inject")]
    [InlineData(Release, Constraint + ".containers[0].runAsUser: Invalid value: 1654" + OutOfRange, "platformUserIDs=true")]
    [InlineData(Release, Constraint + ".spec.securityContext.hostNetwork: Invalid value: true", "controller.hostNetwork")]
    public void Run_RefusalCausedByTheMesh_NamesTheFix(string ns, string message, string fix)
    {
        var finding = Assert.Single(Run(Refusal(ns, message)));

        Assert.Contains(fix, finding.Fix, StringComparison.Ordinal);
        Assert.Equal(($"ReplicaSet {ns}/konsul-api-5d8f", message), (finding.Subject, finding.Evidence));
        Assert.Equal(ns == Release ? "" : ns, finding.Namespace);
    }

    [Theory]
    [InlineData("prod", "exceeded quota: pods")]
    [InlineData("prod", "linux capability 'NET_ADMIN' on container 'vpn' not allowed; Autopilot only allows")]
    [InlineData("unlabeled", NetAdmin)]
    [InlineData("prod", Constraint + ".containers[0].runAsUser: Invalid value: 1654" + OutOfRange)]
    [InlineData(Release, Constraint + ".containers[0].runAsUser: Invalid value: 0" + OutOfRange)]
    [InlineData("prod", null)]
    public void Run_RefusalWithAnotherCause_IsNoFinding(string ns, string? message) => Assert.Empty(Run(Refusal(ns, message)));

    [Fact]
    public void Run_WorkloadStoppedTrying_IsNoFinding() => Assert.Empty(Run(Refusal("prod", Autopilot, minutesAgo: 21)));

    [Theory]
    [InlineData("konsul-api-77c9", 0, 0)]
    [InlineData("konsul-api-77c9", 2, 1)]
    [InlineData("konsul-api-v2-77c9", 0, 1)]
    public void Run_OnlyALaterPodOfTheSameDeployment_EndsTheFinding(string replicaSet, int minutesAgo, int findings)
    {
        var pod = Pod();
        pod.Metadata.CreationTimestamp = Now.AddMinutes(-minutesAgo);
        pod.Metadata.OwnerReferences = [new() { Kind = "ReplicaSet", Name = replicaSet }];
        _pods.Upsert(pod);

        Assert.Equal(findings, Run(Refusal("prod", Autopilot)).Count);
    }

    private static Corev1Event Refusal(string ns, string? message, int minutesAgo = 1) => new()
    {
        Metadata = new() { NamespaceProperty = ns, Name = "event" },
        InvolvedObject = new() { Kind = "ReplicaSet", Name = "konsul-api-5d8f" },
        Message = message,
        LastTimestamp = Now.AddMinutes(-minutesAgo),
    };

    private List<PlatformFinding> Run(Corev1Event refusal) =>
        [.. new RefusedPodChecker(_pods, Release, ns => ns == "prod").Run([refusal], Now)];
}
