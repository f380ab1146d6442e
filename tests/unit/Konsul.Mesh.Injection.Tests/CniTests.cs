using System.Text.Json.Nodes;
using static Konsul.Mesh.Injection.Tests.Pods;

namespace Konsul.Mesh.Injection.Tests;

public sealed class CniTests
{
    private const string Valid =
        "{'proxyUid':5995,'excludeInboundPorts':[1],'excludeOutboundPorts':[2],'excludeOutboundCidrs':['10.0.0.0/8'],'excludeUids':[3]}";

    private static readonly InjectorConfig WithCni = new() { Cni = true };

    [Theory]
    [InlineData("restricted")]
    [InlineData("baseline")]
    [InlineData("privileged")]
    public void Inject_CapturesWithoutAnInitContainer_UnderEveryPodSecurityLevel(string level)
    {
        var pod = Pod();
        var context = new InjectionContext { Namespace = Resource("shop", $"'labels':{{'pod-security.kubernetes.io/enforce':'{level}'}}") };

        Assert.Empty(PodInjector.Inject(pod, context, WithCni));
        Assert.Equal(["konsul-proxy"], pod.InitNames());
        Assert.Equal(("true", "post-start"), (pod.Annotation(Annotations.TransparentProxy), pod.Flag("verify-capture")));
    }

    [Fact]
    public void Request_GivesTheInitContainersRules_AndTheCheck()
    {
        const string Exclusions = "'annotations':{'konsul.io/exclude-inbound-ports':'81','konsul.io/exclude-outbound-ports':'25, 465',"
            + "'konsul.io/exclude-outbound-cidrs':'10.0.0.0/8,192.0.2.1,fd00::/8,fe80::1%7','konsul.io/exclude-uids':'0,4000000000'}";
        var initRules = (string)Pod(Exclusions).Injected().ObjectsAt("spec", "initContainers").First()["args"]![0]!;

        var rules = CniRequest.Parse(RequestOf(Pod(Exclusions).Injected(config: WithCni))!).ToString().Split('\n').ToList();

        Assert.Equal("    ip daddr 127.75.67.1 meta skuid 5995 meta l4proto tcp redirect", rules[5]);
        rules.RemoveAt(5);
        Assert.Equal(initRules, string.Join('\n', rules));
        Assert.Contains("{ ::1, fd00::/8, fe80::1 }", initRules, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("transparent-proxy", "false")]
    [InlineData("proxyless", "true")]
    [InlineData("library", "true")]
    public void Inject_PodWithoutCapture_AsksForNothing(string key, string value)
    {
        var text = Annotated(key, value).Injected(config: WithCni).ToJsonString();

        Assert.DoesNotContain("CNI_CAPTURE", text, StringComparison.Ordinal);
        Assert.DoesNotContain("verify-capture", text, StringComparison.Ordinal);
    }

    [Fact]
    public void Inject_PodWhoseRestartsCount_WaitsWithAStartupProbe()
    {
        var pod = Pod(spec: "'restartPolicy':'OnFailure'").Injected(config: WithCni);

        Assert.Equal(("startup-probe", "/ready"), (pod.Flag("verify-capture"), pod.Sidecar().TextAt("startupProbe", "httpGet", "path")));
        Assert.Null(pod.Sidecar()["lifecycle"]);
    }

    [Fact]
    public void Inject_Again_PutsTheSidecarAheadOfAnotherWebhooksInitContainer()
    {
        var pod = Pod().Injected(config: WithCni);
        pod["spec"]!["initContainers"]!.AsArray().Insert(0, Json("{'name':'vault'}"));

        Assert.Empty(PodInjector.Inject(pod, new(), WithCni));
        Assert.Equal(["konsul-proxy", "vault"], pod.InitNames());
    }

    [Fact]
    public void Inject_AlreadyInjectedTheOtherWay_KeepsItsCapture_AndWarnsIfThePluginIsOff()
    {
        var withInit = Pod().Injected();
        var withCni = Pod().Injected(config: WithCni);

        Assert.Empty(PodInjector.Inject(withInit, new(), WithCni));
        Assert.Contains("will not start", Assert.Single(PodInjector.Inject(withCni, new(), new())), StringComparison.Ordinal);
        Assert.Equal(["konsul-init", "konsul-proxy"], withInit.InitNames());
        Assert.Null(RequestOf(withInit));
    }

    [Fact]
    public void Inject_CopyWithoutAnnotations_IsStillCaptured()
    {
        var copy = Pod().Injected(config: WithCni);
        copy["metadata"]!.AsObject().Remove("annotations");

        Assert.NotNull(RequestOf(copy.Injected(config: WithCni)));
    }

    [Theory]
    [InlineData("10.0.0.0/8", "10.0.0.0/8 } return; flush ruleset", "a network")]
    [InlineData("'10.0.0.0/8'", "null", "a network")]
    [InlineData("[1]", "[65536]", "a port")]
    [InlineData("[2]", "[0]", "a port")]
    [InlineData("[2]", "['2; flush ruleset']", "wrong type")]
    [InlineData("[3]", "[-1]", "wrong type")]
    [InlineData("[3]", "null", "wrong type")]
    [InlineData("'proxyUid':5995,", "", "missing")]
    [InlineData("'proxyUid'", "'later':true,'proxyUid'", "unknown")]
    [InlineData(Valid, "null", "not an object")]
    public void Parse_AnythingButTypedValues_IsRefused(string part, string replacement, string expected)
    {
        var text = Valid.Replace(part, replacement, StringComparison.Ordinal).Replace('\'', '"');

        Assert.Contains(expected, Assert.Throws<InjectionException>(() => CniRequest.Parse(text)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void ParseNetwork_TextInAZone_NeverReachesTheRules() =>
        Assert.DoesNotContain("flush", $"{RedirectRules.ParseNetwork("fe80::1%eth0; flush ruleset")}", StringComparison.Ordinal);

    private static string? RequestOf(JsonObject pod) =>
        pod.Sidecar().ObjectsAt("env").SingleOrDefault(variable => variable.TextAt("name") == "CNI_CAPTURE").TextAt("value");
}
