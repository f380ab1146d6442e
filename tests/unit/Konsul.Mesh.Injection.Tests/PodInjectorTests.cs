using System.Text.Json.Nodes;
using static Konsul.Mesh.Injection.Tests.Pods;

namespace Konsul.Mesh.Injection.Tests;

public sealed class PodInjectorTests
{
    private const string Serving = "'ports':[{'name':'http','containerPort':8080}]";
    private const string Probed = Serving + """
        ,'startupProbe':{'tcpSocket':{'port':'http'},'failureThreshold':30}
        ,'readinessProbe':{'httpGet':{'port':'http','scheme':'HTTPS','path':'/$(X)','httpHeaders':[{'name':'A','value':'b'}]},
            'timeoutSeconds':3}
        ,'livenessProbe':{'grpc':{'port':9000,'service':'db'}}
        ,'lifecycle':{'preStop':{'httpGet':{'port':8080,'path':'/quit'}}}
        """;

    [Fact]
    public void Inject_PodWithInitContainer_StartsTheSidecarFirstAndKeepsUnknownFields()
    {
        var pod = Pod(spec: "'initContainers':[{'name':'migrate','future':1}],'future':{'a':[1.50]}").Injected();

        Assert.Equal(["konsul-init", "konsul-proxy", "migrate"], pod.InitNames());
        Assert.Equal("Always", pod.Sidecar().TextAt("restartPolicy"));
        Assert.Equal("1", pod.ObjectsAt("spec", "initContainers").Last().TextAt("future"));
        Assert.Equal("{\"a\":[1.50]}", pod.At("spec", "future")!.ToJsonString());
    }

    [Fact]
    public void Inject_ProbesAndHooks_GoThroughTheSidecar()
    {
        var pod = Annotated("hook-token", "0123456789abcdef", Probed).Injected();

        AssertJson("{'httpGet':{'path':'/app-health/app.startup','port':20200},'failureThreshold':30}", pod.App()["startupProbe"]);
        AssertJson("{'httpGet':{'path':'/app-health/app.preStop/0123456789abcdef','port':20200}}", pod.App().At("lifecycle", "preStop"));
        Assert.DoesNotContain('$', pod.Flag("app-probes")!);
        AssertJson(
            """
            {'app.startup':{'tcpSocket':{'port':8080},'timeoutSeconds':1},
             'app.readiness':{'httpGet':{'port':8080,'scheme':'HTTPS','path':'/$(X)','httpHeaders':[{'name':'A','value':'b'}]},
                 'timeoutSeconds':3},
             'app.liveness':{'grpc':{'port':9000,'service':'db'},'timeoutSeconds':1},
             'app.preStop/0123456789abcdef':{'httpGet':{'port':8080,'path':'/quit'},'timeoutSeconds':3600}}
            """,
            JsonNode.Parse(pod.Flag("app-probes")!));
    }

    [Theory]
    [InlineData("postStart")]
    [InlineData("preStop")]
    public void Inject_HttpHook_GetsAPathThatOtherPodsCannotGuess(string kind)
    {
        string? HookPath() => Pod(container: "'lifecycle':{'" + kind + "':{'httpGet':{'port':80}}}").Injected().App()
            .TextAt("lifecycle", kind, "httpGet", "path");

        Assert.Matches($"^/app-health/app.{kind}/[0-9a-f]{{32}}$", HookPath());
        Assert.NotEqual(HookPath(), HookPath());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Inject_HookInjectedWithoutAToken_GetsOne(bool replacesSidecar)
    {
        var current = Annotated("hook-token", "0123456789abcdef", Probed).Injected();
        var pod = JsonNode.Parse(current.ToJsonString().Replace("/0123456789abcdef", "", StringComparison.Ordinal))!.AsObject();
        Assert.False(JsonNode.DeepEquals(current, pod));
        if (replacesSidecar)
            PodInjector.RemoveSidecar(pod);

        Assert.True(JsonNode.DeepEquals(current, pod.Injected()), pod.ToJsonString());
    }

    [Theory]
    [InlineData("short")]
    [InlineData("0123456789abcdef?")]
    public void Inject_InvalidHookToken_IsRefused(string token) =>
        Assert.StartsWith("konsul.io/hook-token", Annotated("hook-token", token, Probed).Refusal(), StringComparison.Ordinal);

    [Theory]
    [InlineData("{'exec':{'command':['true']}}", "service-tags", "a")]
    [InlineData("{'httpGet':{'port':8080,'host':'elsewhere'}}", "service-tags", "a")]
    [InlineData("{'httpGet':{'port':8080}}", "exclude-inbound-ports", "http")]
    [InlineData("{'httpGet':{'port':8080}}", "transparent-proxy", "false")]
    public void Inject_ProbeThatIsNotCaptured_IsUnchanged(string probe, string key, string value)
    {
        var pod = Annotated(key, value, $"{Serving},'readinessProbe':{probe}").Injected();

        AssertJson(probe, pod.App()["readinessProbe"]);
        Assert.Null(pod.Flag("app-probes"));
    }

    [Theory]
    [InlineData(Serving)]
    [InlineData(Probed)]
    public void Inject_Twice_ChangesNothing(string container)
    {
        var config = new InjectorConfig { ImagePullSecrets = ["registry"], PrometheusAnnotations = true };
        var pod = Pod(container: container).Injected(config: config);
        var once = pod.DeepClone();

        Assert.True(JsonNode.DeepEquals(once, pod.Injected(config: config with { ProxyImage = "other" })));
        PodInjector.RemoveSidecar(pod);
        Assert.Empty(pod.InitNames());
        Assert.True(JsonNode.DeepEquals(once, pod.Injected(config: config)), pod.ToJsonString());
    }

    [Fact]
    public void Inject_ReinvokedAfterAnotherWebhook_RewritesTheNewProbesToo()
    {
        var pod = Pod(container: Probed).Injected();
        pod["spec"]!["containers"]!.AsArray().Add(Json("{'name':'agent','livenessProbe':{'tcpSocket':{'port':7000}}}"));

        var probes = JsonNode.Parse(pod.Injected().Flag("app-probes")!)!.AsObject();

        var hook = $"app.preStop/{pod.TextAt("metadata", "annotations", "konsul.io/hook-token")}";
        Assert.Equal(["app.startup", "app.readiness", "app.liveness", hook, "agent.liveness"], probes.Select(probe => probe.Key));
        Assert.Equal("$(POD_IP)", pod.Flag("app-probe-host"));
    }

    [Fact]
    public void Inject_CopyWithoutInitContainers_GetsANewSidecar()
    {
        var pod = Pod().Injected();
        pod["spec"]!.AsObject().Remove("initContainers");

        Assert.Equal(["konsul-init", "konsul-proxy"], pod.Injected().InitNames());
        Assert.Equal(3, pod.ObjectsAt("spec", "volumes").Count());
    }

    [Theory]
    [InlineData(Annotations.ServiceName, "other")]
    [InlineData(Annotations.TransparentProxy, "false")]
    public void Inject_AnnotationEditedAfterInjection_IsRefused(string key, string value)
    {
        var pod = Pod().Injected();
        pod["metadata"]!["annotations"]![key] = value;

        Assert.StartsWith($"{key} was changed after injection", pod.Refusal(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Serving, "", "5", "35")]
    [InlineData(Serving, "'terminationGracePeriodSeconds':1", "5", "6")]
    [InlineData(Serving, "'terminationGracePeriodSeconds':0", null, "0")]
    [InlineData(Serving + ",'lifecycle':{'preStop':{'sleep':{'seconds':10}}}", "", "10", null)]
    [InlineData("", "'restartPolicy':'Never'", null, null)]
    public void Inject_ServingContainerWithoutHook_SleepsBeforeItStops(string container, string spec, string? sleep, string? grace)
    {
        var pod = Pod(spec: spec, container: container).Injected();

        Assert.Equal(sleep, pod.App().TextAt("lifecycle", "preStop", "sleep", "seconds"));
        Assert.Equal(grace, pod.TextAt("spec", "terminationGracePeriodSeconds"));
    }

    [Fact]
    public void Inject_ServiceSelectsContainerWithoutPorts_SleepsAsAnnotated() => Assert.Equal(
        "9",
        Annotated("pre-stop-seconds", "9").Injected(new() { Services = [Resource("web")] })
            .App().TextAt("lifecycle", "preStop", "sleep", "seconds"));

    [Fact]
    public void Inject_Exclusions_ReachTheRules()
    {
        var pod = Pod(
            """
            'annotations':{'konsul.io/exclude-inbound-ports':'http, 9090','konsul.io/exclude-outbound-ports':'3306',
                           'konsul.io/exclude-outbound-cidrs':'10.1.0.0/16,fd00::/8','konsul.io/exclude-uids':'7'}
            """,
            container: Serving).Injected();

        var rules = (string)pod.ObjectsAt("spec", "initContainers").First()["args"]![0]!;
        Assert.StartsWith(RedirectRules.Removal, rules, StringComparison.Ordinal);
        Assert.All(
            ["dport { 20200, 8080, 9090 }", "dport { 3306 }", "{ 127.0.0.0/8, 10.1.0.0/16 }", "{ ::1, fd00::/8 }", "skuid { 5995, 7 }"],
            part => Assert.Contains(part, rules, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("baseline")]
    [InlineData("restricted")]
    public void Inject_PodSecurityEnforced_UsesExplicitUpstreamsAndWarns(string level)
    {
        var pod = Pod();
        var context = new InjectionContext { Namespace = Resource("prod", $"'labels':{{'pod-security.kubernetes.io/enforce':'{level}'}}") };

        Assert.Contains(Annotations.Upstreams, Assert.Single(PodInjector.Inject(pod, context, new())), StringComparison.Ordinal);
        Assert.Equal(["konsul-proxy"], pod.InitNames());
        Assert.Equal("false", pod.Annotation(Annotations.TransparentProxy));
        AssertJson(
            """
            {'runAsUser':5995,'runAsGroup':5995,'runAsNonRoot':true,'allowPrivilegeEscalation':false,'readOnlyRootFilesystem':true,
             'capabilities':{'drop':['ALL']},'seccompProfile':{'type':'RuntimeDefault'}}
            """,
            pod.Sidecar()["securityContext"]);
    }

    [Fact]
    public void Inject_MisspelledAnnotation_Warns() =>
        Assert.Equal(["unknown annotation konsul.io/upstream is ignored"], PodInjector.Inject(Annotated("upstream", "db:1"), new(), new()));

    [Theory]
    [InlineData("upstreams", "db", "must be [NAMESPACE/]SERVICE:LOCAL_PORT")]
    [InlineData("upstreams", "db:1,cache:1", "local port of another upstream")]
    [InlineData("upstreams", "a/b/c:1", "has a service name that")]
    [InlineData("upstreams", "db:8080", "already used by container app")]
    [InlineData("upstreams", "db:15001", "already used by the sidecar")]
    [InlineData("service-port", "grpc", "name of a container")]
    [InlineData("service-port", "21000", "the sidecar listens on")]
    [InlineData("service-name", "a/b", "may contain only")]
    [InlineData("mtls-mode", "off", "strict, permissive")]
    [InlineData("transparent-proxy", "maybe", "true or false")]
    [InlineData("exclude-outbound-ports", "70000", "between 1 and 65535")]
    [InlineData("exclude-outbound-cidrs", "example.com", "CIDR block")]
    [InlineData("exclude-uids", "-1", "user ID")]
    [InlineData("pre-stop-seconds", "5s", "between 0 and 3600")]
    [InlineData("proxy-log-level", "loud", "trace, debug")]
    [InlineData("app-source-addr", "10.0.0.6", "IPv4 loopback address")]
    [InlineData("request-idle-timeout", "3600", "between 1s and 24h")]
    [InlineData("proxy-memory-limit", "1GB", "quantity")]
    public void Inject_InvalidAnnotation_IsRefusedByName(string key, string value, string reason)
    {
        var message = Annotated(key, value, Serving).Refusal();

        Assert.StartsWith($"konsul.io/{key}", message, StringComparison.Ordinal);
        Assert.Contains(reason, message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "'ports':[{'containerPort':20200}]", "container app uses port 20200")]
    [InlineData("'securityContext':{'runAsUser':5995}", "", "container app runs as user 5995")]
    [InlineData("'volumes':[{'name':'konsul-data'}]", "", "volume name konsul-data is reserved")]
    [InlineData("", "'readinessProbe':{'httpGet':{'port':'web'}}", "the readiness port of container app")]
    public void Inject_ClashWithTheSidecar_IsRefused(string spec, string container, string reason) =>
        Assert.Contains(reason, Pod(spec: spec, container: container).Refusal(), StringComparison.Ordinal);

    [Fact]
    public void Inject_RedisAndNoAcls_ReferencesThePasswordAndMountsNoToken()
    {
        var config = InjectorConfig.Parse("""{"authMethod":"","redis":{"address":"redis:6379","passwordSecret":"auth"}}""");

        var pod = Pod().Injected(config: config);

        var variables = pod.Sidecar().ObjectsAt("env").ToDictionary(variable => variable.TextAt("name")!);
        Assert.Equal("redis:6379", variables["KONSUL_REDIS"].TextAt("value"));
        AssertJson("{'secretKeyRef':{'name':'auth','key':'password'}}", variables["KONSUL_REDIS_PASSWORD"]["valueFrom"]);
        Assert.Null(pod.Flag("login-method"));
        Assert.DoesNotContain("serviceAccountToken", pod.ToJsonString(), StringComparison.Ordinal);
    }

    [Fact]
    public void Inject_RedisUserSecret_ReplacesTheReleasesCredentials()
    {
        var config = InjectorConfig.Parse("""{"redis":{"address":"r:6379","user":"admin","passwordSecret":"auth","userSecret":"own"}}""");

        var variables = Pod().Injected(config: config).Sidecar().ObjectsAt("env").ToDictionary(variable => variable.TextAt("name")!);

        AssertJson("{'secretKeyRef':{'name':'own','key':'username'}}", variables["KONSUL_REDIS_USER"]["valueFrom"]);
        AssertJson("{'secretKeyRef':{'name':'own','key':'password'}}", variables["KONSUL_REDIS_PASSWORD"]["valueFrom"]);
    }

    [Fact]
    public void Inject_Tracing_SetsTheOpenTelemetryVariables()
    {
        var config = InjectorConfig.Parse("""{"tracing":{"endpoint":"http://otel:4317","protocol":"grpc","sampleRatio":0.5}}""");

        var variables = Pod().Injected(config: config).Sidecar().ObjectsAt("env").Select(v => $"{v.TextAt("name")}={v.TextAt("value")}");

        Assert.Equal(
            [
                "OTEL_EXPORTER_OTLP_ENDPOINT=http://otel:4317", "OTEL_EXPORTER_OTLP_PROTOCOL=grpc",
                "OTEL_RESOURCE_ATTRIBUTES=k8s.namespace.name=$(POD_NAMESPACE),k8s.pod.name=$(POD_NAME)", "OTEL_TRACES_SAMPLER_ARG=0.5",
            ],
            variables.Where(v => v.StartsWith("OTEL_", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("", "20200")]
    [InlineData("'annotations':{'prometheus.io/scrape':'true'}", null)]
    public void Inject_PrometheusAnnotations_NeverMixWithTheApps(string metadata, string? port) =>
        Assert.Equal(port, Pod(metadata).Injected(config: new() { PrometheusAnnotations = true }).Annotation("prometheus.io/port"));

    [Theory]
    [InlineData("""{"proxyImag":"x"}""", "proxyImag is unknown")]
    [InlineData("""{"server":null}""", "server is unknown, repeated or has an invalid value")]
    [InlineData("""{"imagePullPolicy":"always"}""", "imagePullPolicy")]
    [InlineData("""{"redis":{"address":"redis://:secret@redis"}}""", "redis.passwordSecret")]
    [InlineData("""{"redis":{"userSecret":"own"}}""", "redis.userSecret requires")]
    [InlineData("""{"tracing":{"endpoint":"otel:4317"}}""", "tracing.endpoint")]
    [InlineData("""{"tracing":{"sampleRatio":5}}""", "tracing.sampleRatio")]
    [InlineData("""{"resources":{"requests":{"cpu":2},"limits":{"cpu":"1"}}}""", "resources.requests.cpu exceeds")]
    public void ParseConfig_InvalidSetting_IsNamed(string json, string reason) =>
        Assert.Contains(reason, Assert.Throws<InjectionException>(() => InjectorConfig.Parse(json)).Message, StringComparison.Ordinal);

    [Fact]
    public void ParseUpstreams_BareNames_BelongToThePodsNamespace() => Assert.Equal(
        [("prod/api", 1, ""), ("db", 2, "dc2"), ("staging/db", 3, "")],
        UpstreamAnnotation.Parse("api:1, default/db:2:dc2,\nstaging/db:3,", "prod")
            .Select(u => (u.DestinationName, u.LocalBindPort, u.Datacenter)));

    [Fact]
    public void ParseUpstreams_PeerLabels_NameThePeer() => Assert.Equal(
        [("prod/api", "east"), ("shop/api", "east"), ("db", "west"), ("prod/a.peer", (string?)null)],
        UpstreamAnnotation.Parse("api.svc.east.peer:1, api.svc.shop.ns.east.peer:2, default/db@west:3, a.peer:4", "prod")
            .Select(u => (u.DestinationName, u.Peer)));

    [Theory]
    [InlineData("api.svc.east.peer:1:dc2", "both a peer and a datacenter")]
    [InlineData("api.svc..peer:1", "peer name that must be 1 to 63")]
    public void ParseUpstreams_InvalidPeer_IsRefused(string text, string reason) => Assert.Contains(
        reason, Assert.Throws<InjectionException>(() => UpstreamAnnotation.Parse(text, "prod")).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("app-source-addr", "127.0.0.6")]
    [InlineData("app-source-addr", "system")]
    [InlineData("request-idle-timeout", "1h")]
    public void Inject_AnnotationOfAnOption_PassesItToTheSidecar(string option, string value)
    {
        var pod = Annotated(option, value);

        PodInjector.Inject(pod, new InjectionContext(), new());

        Assert.Contains($"\"--{option}={value}\"", pod.ToJsonString(), StringComparison.Ordinal);
    }
}
