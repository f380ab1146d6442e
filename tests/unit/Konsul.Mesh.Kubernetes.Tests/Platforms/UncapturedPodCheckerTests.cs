using System.Text.Json.Nodes;
using k8s;
using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Platforms;
using Konsul.Mesh.Kubernetes.Runtime;

namespace Konsul.Mesh.Kubernetes.Tests.Platforms;

public sealed class UncapturedPodCheckerTests
{
    private const string Restricted = """{"pod-security.kubernetes.io/enforce":"restricted"}""";
    private readonly ClusterCache _cache = new();

    [Theory]
    [InlineData(Restricted, true, true)]
    [InlineData(Restricted, false, false)]
    [InlineData("{}", false, true)]
    [InlineData("""{"konsul.io/transparent-proxy":"false"}""", true, false)]
    [InlineData("""{"konsul.io/transparent-proxy":"maybe"}""", true, false)]
    public void Run_NamesOnlyThePodsThatRecreatingWouldCapture(string labelsNow, bool hasPluginNow, bool isNamed)
    {
        Inject("forbidden", "{}", hasPlugin: false);
        Inject("opted-out", """{"konsul.io/transparent-proxy":"false"}""", hasPlugin: false);
        Inject("captured", "{}", hasPlugin: true);
        _cache.Namespaces.Upsert(KubernetesJson.Deserialize<V1Namespace>(Namespace(labelsNow)));

        var findings = new UncapturedPodChecker(_cache, () => new() { Cni = hasPluginNow }).Run();

        Assert.Equal(isNamed ? [("shop", "forbidden")] : [], findings.Select(finding => (finding.Namespace, finding.Evidence)));
    }

    private static string Namespace(string labels) => $$"""{"metadata":{"name":"shop","labels":{{labels}} } }""";

    private void Inject(string name, string annotations, bool hasPlugin)
    {
        var pod = JsonNode.Parse($$"""
            {"metadata":{"name":"{{name}}","namespace":"shop","annotations":{{annotations}} },
             "spec":{"serviceAccountName":"web","containers":[{"name":"app"}]} }
            """)!.AsObject();
        var context = new InjectionContext { Namespace = JsonNode.Parse(Namespace(Restricted))!.AsObject() };
        PodInjector.Inject(pod, context, new InjectorConfig { Cni = hasPlugin });
        _cache.Pods.Upsert(KubernetesJson.Deserialize<V1Pod>(pod.ToJsonString()));
    }
}
