using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Manifests.Tests;

/// <summary>The life of a release on an API server. No pods run, so the test makes the controller's changes itself.</summary>
public sealed class ChartReleaseTests(ApiServer server) : IDisposable
{
    private const string Namespace = "release-test";

    /// <summary>All workloads, but not the CRDs, which would take most of the time.</summary>
    private const string Everything =
        "meshGateway.enabled=true,meshGateway.autoscaling.enabled=true,ingressGateway.enabled=true,redis.enabled=true,crds.enabled=false";

    private readonly TemporaryFolder _folder = new();

    [Fact]
    public async Task Release_UpgradedAndUninstalled_KeepsItsSecretsAndTheControllersChanges()
    {
        Tools.Require("helm");
        await KubectlAsync("create", "-f", Write($$"""
            {apiVersion: v1, kind: Namespace, metadata: {name: {{Namespace}}, labels: {pod-security.kubernetes.io/warn: restricted} } }
            """));
        await KubectlAsync("create", "-f", Path.Combine(Chart.Folder, "definitions", "konsulclusters.yaml"));

        var installed = await HelmAsync("install", "konsul", Chart.Folder, $"--set={Everything}");
        Assert.DoesNotContain("Warning", installed, StringComparison.Ordinal);
        await KubectlAsync("apply", "--server-side", "--force-conflicts", "--field-manager=konsul-controller", "-f", Write("""
            {apiVersion: v1, kind: Secret, metadata: {name: konsul-webhook-tls}, data: {tls.crt: Y2VydA==}}
            ---
            {apiVersion: admissionregistration.k8s.io/v1, kind: MutatingWebhookConfiguration, metadata: {name: konsul-injector},
             webhooks: [{name: pod.inject.konsul.io, clientConfig: {caBundle: Y2VydA==}}]}
            ---
            {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: konsul-server},
             spec: {replicas: 5, template: {spec: {containers: [{name: konsul-server, env: [{name: KONSUL_LOG_LEVEL, value: warn}]}]}}}}
            """));
        var before = await ReadAsync();

        await HelmAsync("upgrade", "konsul", Chart.Folder, $"--set={Everything},server.leafTTL=12h");

        var after = await ReadAsync();
        Assert.All(before.Objects.Where(o => o["data"] is not null), secret =>
            Assert.True(JsonNode.DeepEquals(secret["data"], after[Chart.Id(secret)]["data"]), $"{Chart.Id(secret)} changed"));
        var webhook = after["MutatingWebhookConfiguration/konsul-injector"]["webhooks"]![1]!;
        Assert.Equal("Y2VydA==", (string?)webhook["clientConfig"]!["caBundle"]);
        Assert.Equal(5, (int?)after["StatefulSet/konsul-server"]["spec"]!["replicas"]);
        Assert.Contains("KONSUL_LOG_LEVEL", Template(after, "StatefulSet/konsul-server"), StringComparison.Ordinal);
        Assert.Equal(
            ["StatefulSet/konsul-server"],
            after.Objects.Where(o => o["spec"] is not null).Select(Chart.Id).Where(id => Template(before, id) != Template(after, id)));
        await KubectlAsync("create", "--dry-run=server", "--validate=strict", "-f", ManifestFiles.At("konsulcluster.yaml"));

        await HelmAsync("uninstall", "konsul");

        Assert.Equal(
            ["Secret/konsul-join", "Secret/konsul-kek", "Secret/konsul-management-token", "Secret/konsul-redis-auth"],
            (await ReadAsync()).Objects.Select(Chart.Id));
    }

    public void Dispose() => _folder.Dispose();

    private static string Template(Chart chart, string id) => chart[id]["spec"]!["template"]!.ToJsonString();

    private async Task<Chart> ReadAsync()
    {
        var list = await KubectlAsync(
            "get", "secrets,statefulsets,deployments,mutatingwebhookconfigurations,validatingwebhookconfigurations,clusterrolebindings",
            "--selector=app.kubernetes.io/instance=konsul", "--output=json");
        return new Chart([.. JsonNode.Parse(list)!["items"]!.AsArray().OfType<JsonNode>()]);
    }

    private string Write(string yaml)
    {
        File.WriteAllText(_folder.File("objects.yaml"), yaml);
        return _folder.File("objects.yaml");
    }

    private Task<string> KubectlAsync(params string[] arguments) => RunAsync("kubectl", arguments);

    private Task<string> HelmAsync(params string[] arguments) => RunAsync("helm", arguments);

    private async Task<string> RunAsync(string tool, string[] arguments)
    {
        var (code, output) = await Tools.RunAsync(
            tool, [$"--kubeconfig={await server.KubeconfigAsync()}", $"--namespace={Namespace}", .. arguments],
            new() { ["KUBECACHEDIR"] = _folder.File("cache") });
        Assert.True(code == 0, output);
        return output;
    }
}
