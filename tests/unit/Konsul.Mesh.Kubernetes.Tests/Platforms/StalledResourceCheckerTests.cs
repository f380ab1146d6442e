using System.Text.Json.Nodes;
using Konsul.Mesh.Kubernetes.Platforms;
using Konsul.Mesh.Kubernetes.Runtime;

namespace Konsul.Mesh.Kubernetes.Tests.Platforms;

public sealed class StalledResourceCheckerTests
{
    [Theory]
    [InlineData("konsul.io", "True", 2, true)]
    [InlineData("konsul.io", "True", 1, false)]
    [InlineData("konsul.io", "False", 2, false)]
    [InlineData("example.com", "True", 2, false)]
    public void Run_OwnResourceStalledInItsCurrentGeneration_IsNamed(string group, string status, int observed, bool isNamed)
    {
        var cache = new ClusterCache();
        var conditions = $$"""[{"type":"Stalled","status":"{{status}}","observedGeneration":{{observed}},"message":"no such subset"}]""";
        cache.Watch(new(group, "v1alpha1", "servicerouters")).Upsert(new CustomResource
        {
            Kind = "ServiceRouter",
            Metadata = new() { NamespaceProperty = "prod", Name = "api", Generation = 2 },
            Status = new() { ["conditions"] = JsonNode.Parse(conditions) },
        });

        var findings = new StalledResourceChecker(cache).Run();

        Assert.Equal(isNamed ? ["ServiceRouter prod/api"] : [], findings.Select(finding => finding.Subject));
    }
}
