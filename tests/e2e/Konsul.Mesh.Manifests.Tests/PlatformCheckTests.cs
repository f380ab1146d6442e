using System.Net;
using System.Net.Sockets;

namespace Konsul.Mesh.Manifests.Tests;

/// <summary>A controller with the chart's roles inspects a real API server, and a konsul-server shows what it finds.</summary>
public sealed class PlatformCheckTests
{
    private const string Refusal =
        "Error creating: linux capability 'NET_ADMIN' on container 'konsul-init' not allowed; Autopilot only allows others";

    [Fact]
    public async Task Check_PlatformHindersTheMesh_NamesEachCauseUntilItIsFixed()
    {
        using var closedPort = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        closedPort.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        await using var server = new CheckedServer();
        await using var cluster = new MemberCluster();
        await server.InstallOnAsync(cluster);

        await PlantProblemsAsync(cluster, webhook: closedPort.LocalEndPoint!);

        await server.ShowsAsync("kubernetes-webhooks", "error", "connection refused", "controller.hostNetwork=true");
        await server.ShowsAsync(
            "kubernetes-network", "warning", "kube-system/cilium-config in cluster west", "socketLB.hostNamespaceOnly=true");
        await server.ShowsAsync("kubernetes-admission", "warning", "ReplicaSet default/api-5d8f", Refusal, "allow-net-admin");

        await cluster.KubectlAsync("delete validatingwebhookconfiguration unreachable");
        await cluster.KubectlAsync("""-n kube-system patch configmap cilium-config -p {"data":{"bpf-lb-sock-hostns-only":"true"}}""");
        await cluster.KubectlAsync("-n default delete event refused");

        await server.ShowsAsync("kubernetes-webhooks", "ok");
        await server.ShowsAsync("kubernetes-network", "ok");
        await server.ShowsAsync("kubernetes-admission", "ok");
        Assert.Equal("", await cluster.KubectlAsync("get servicedefaults -o name"));
    }

    private static async Task PlantProblemsAsync(MemberCluster cluster, EndPoint webhook)
    {
        await cluster.ApplyAsync($$$"""
            ---
            {apiVersion: v1, kind: ConfigMap, metadata: {name: cilium-config}, data: {kube-proxy-replacement: "true"}}
            ---
            {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: unreachable},
             webhooks: [{name: resources.validate.konsul.io, admissionReviewVersions: [v1], sideEffects: None,
               clientConfig: {url: "https://{{{webhook}}}/validate"},
               rules: [{operations: [CREATE], apiGroups: [konsul.io], apiVersions: [v1alpha1], resources: [servicedefaults]}]}]}
            """, "kube-system");
        await cluster.ApplyAsync($$$"""
            ---
            {apiVersion: v1, kind: Event, metadata: {name: refused}, type: Warning, reason: FailedCreate, message: "{{{Refusal}}}",
             involvedObject: {kind: ReplicaSet, namespace: default, name: api-5d8f}, lastTimestamp: "{{{DateTime.UtcNow:s}}}Z"}
            """, "default");
    }
}
