using static Konsul.Mesh.Injection.Tests.Pods;

namespace Konsul.Mesh.Injection.Tests;

public sealed class SidecarResourcesTests
{
    [Theory]
    [InlineData("", "", "'cpu':'100m','memory':'64Mi'", "'memory':'1024Mi'")]
    [InlineData("", "'limits.cpu':'8'", "'cpu':'100m','memory':'64Mi'", "'cpu':'250m','memory':'1024Mi'")]
    [InlineData(",'min':{'memory':'0.125Gi'}", "", "'cpu':'100m','memory':'128Mi'", "'memory':'1024Mi'")]
    [InlineData(",'max':{'cpu':'50m'}", "", "'cpu':'50m','memory':'64Mi'", "'cpu':'50m','memory':'1024Mi'")]
    [InlineData(",'default':{'cpu':'20m'}", "", "'cpu':'100m','memory':'64Mi'", "'cpu':'100m','memory':'1024Mi'")]
    [InlineData(",'max':{'memory':'100Mi'}", "", "'cpu':'100m','memory':'64Mi'", "'memory':'100Mi'")]
    [InlineData(",'maxLimitRequestRatio':{'memory':'1'}", "", "'cpu':'100m','memory':'128Mi'", "'memory':'128Mi'")]
    [InlineData(",'maxLimitRequestRatio':{'memory':'4'}", "", "'cpu':'100m','memory':'64Mi'", "'memory':'256Mi'")]
    [InlineData(
        ",'default':{'cpu':1},'maxLimitRequestRatio':{'cpu':'3'}", "", "'cpu':'334m','memory':'64Mi'", "'cpu':'1','memory':'1024Mi'")]
    public void For_LimitRangeOrQuota_IsSatisfied(string range, string quota, string requests, string limits)
    {
        var context = new InjectionContext
        {
            LimitRanges = [Json("{'spec':{'limits':[{'type':'Container'" + range + "}]}}")],
            ResourceQuotas = [Json("{'spec':{'hard':{" + quota + "}}}")],
        };

        Assert.All(
            Pod().Injected(context).ObjectsAt("spec", "initContainers"),
            container => AssertJson("{'requests':{" + requests + "},'limits':{" + limits + "}}", container["resources"]));
    }

    [Theory]
    [InlineData("proxy-memory-request", "1Gi", "{'requests':{'cpu':'100m','memory':'1024Mi'},'limits':{'memory':'1024Mi'}}")]
    [InlineData("proxy-cpu-limit", "5e-2", "{'requests':{'cpu':'50m','memory':'64Mi'},'limits':{'cpu':'50m','memory':'1024Mi'}}")]
    public void For_AnnotationBeyondTheOtherDefault_MovesIt(string key, string value, string expected) =>
        AssertJson(expected, Annotated(key, value).Injected().Sidecar()["resources"]);

    [Fact]
    public void For_PodMaximum_TakesWhatTheAppLeaves()
    {
        var context = new InjectionContext { LimitRanges = [Json("{'spec':{'limits':[{'type':'Pod','max':{'memory':'1Gi'}}]}}")] };
        var pod = Pod();
        pod.ObjectsAt("spec", "containers").First()["resources"] = Json("{'limits':{'memory':'600Mi'}}");

        Assert.Equal("424Mi", pod.Injected(context).Sidecar().TextAt("resources", "limits", "memory"));
    }

    [Fact]
    public void For_PodLevelResources_SharesThem() =>
        AssertJson("{}", Pod(spec: "'resources':{'limits':{'memory':'50Mi'}}").Injected().Sidecar()["resources"]);
}
