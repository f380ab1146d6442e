using System.Text.Json.Nodes;
using static Konsul.Mesh.Injection.Tests.Pods;

namespace Konsul.Mesh.Injection.Tests;

public sealed class LibraryPodTests
{
    private const string ServingApp = "'ports':[{'name':'http','containerPort':8080}],'env':[{'name':'POD_NAME','value':'own'}],"
        + "'readinessProbe':{'httpGet':{'path':'/up/$(A)','port':8080},'periodSeconds':7},'livenessProbe':{'grpc':{'port':8080}},"
        + "'lifecycle':{'preStop':{'httpGet':{'path':'/stop','port':8080}}}";

    private const string Exporter = "{'name':'exporter','ports':[{'containerPort':9100}],'readinessProbe':{'tcpSocket':{'port':9100}}}";

    [Fact]
    public void Inject_UnderRestrictedPodSecurity_ConfiguresTheAppAndAddsNoContainer()
    {
        var pod = Library();
        var context = new InjectionContext { Namespace = Resource("shop", "'labels':{'pod-security.kubernetes.io/enforce':'restricted'}") };

        Assert.Empty(PodInjector.Inject(pod, context, new() { ClusterName = "east", ImagePullSecrets = ["registry"] }));

        Assert.Equal(["containers", "volumes"], pod["spec"]!.AsObject().Select(field => field.Key));
        Assert.Equal(["name", "env", "volumeMounts", "ports", "readinessProbe"], pod.App().Select(field => field.Key));
        string[] variables =
        [
            "KONSUL_POD_NAME=metadata.name",
            "KONSUL_POD_NAMESPACE=metadata.namespace",
            "Konsul__Mesh__SidecarFor=$(KONSUL_POD_NAMESPACE)/web",
            "Konsul__Mesh__Pod=$(KONSUL_POD_NAMESPACE)__east/$(KONSUL_POD_NAME)",
            "Konsul__Mesh__Server=konsul-server.konsul-system.svc:8503",
            "Konsul__Mesh__CaCert=/var/run/konsul/ca.crt",
            "Konsul__Mesh__LoginMethod=kubernetes",
            "Konsul__Mesh__LoginBearerTokenFile=/var/run/konsul/token",
            "Konsul__Mesh__HealthAddr=0.0.0.0:20200",
            "Konsul__Mesh__CacheDir=/var/lib/konsul",
        ];
        Assert.Equal(variables, Variables(pod.App()));
        Assert.Equal(["/var/run/konsul", "/var/lib/konsul"], pod.App().ObjectsAt("volumeMounts").Select(m => m.TextAt("mountPath")));
        Assert.Equal(["konsul-identity", "konsul-data"], pod.ObjectsAt("spec", "volumes").Select(volume => volume.TextAt("name")));
        AssertJson("{'path':'/ready','port':20200}", pod.App().At("readinessProbe", "httpGet"));
    }

    [Fact]
    public void Inject_WithUpstreams_NamesTheirPortsOutsideTheMeshSection()
    {
        var pod = With(Library(), "upstreams", "db:5432, cache:6379");

        PodInjector.Inject(pod, new InjectionContext(), new());

        Assert.Contains("Konsul__Pod__UpstreamPorts=5432,6379", Variables(pod.App()));
    }

    [Theory]
    [InlineData("", "Redis=redis:6379 RedisTls=true RedisUser=mesh RedisPassword=shared")]
    [InlineData("own", "Redis=redis:6379 RedisTls=true RedisUser=own RedisPassword=own")]
    public void Inject_WithRedis_GivesTheLibraryTheSidecarsLogin(string userSecret, string expected)
    {
        var redis = new RedisConfig { Address = "redis:6379", Tls = true, User = "mesh", PasswordSecret = "shared" };

        var pod = Library().Injected(config: new() { Redis = redis with { UserSecret = userSecret } });

        var variables = Variables(pod.App()).Where(variable => variable.Contains("Redis", StringComparison.Ordinal));
        Assert.Equal(expected, string.Join(' ', variables).Replace("Konsul__Mesh__", "", StringComparison.Ordinal));
    }

    [Fact]
    public void Inject_ProbesAndHooks_GoThroughTheHealthPort()
    {
        var pod = With(Library(ServingApp), "hook-token", "0123456789abcdef").Injected();

        AssertJson("{'periodSeconds':7,'httpGet':{'path':'/app-health/app.readiness','port':20200}}", pod.App()["readinessProbe"]);
        Assert.Equal("/app-health/app.liveness", pod.App().TextAt("livenessProbe", "httpGet", "path"));
        Assert.Equal("/app-health/app.preStop/0123456789abcdef", pod.App().TextAt("lifecycle", "preStop", "httpGet", "path"));
        var probes = LibraryVariables.Find(pod.App(), "Konsul__Mesh__AppProbes").TextAt("value")!;
        Assert.DoesNotContain('$', probes);
        AssertJson("{'httpGet':{'path':'/up/$(A)','port':8080},'timeoutSeconds':1}", JsonNode.Parse(probes)!["app.readiness"]);
    }

    [Theory]
    [InlineData("{'exec':{'command':['true']}}")]
    [InlineData("{'httpGet':{'port':9090}}")]
    public void Inject_ReadinessProbeThatBypassesTheMesh_StaysAndWarns(string probe)
    {
        var pod = With(Library($"'readinessProbe':{probe}"), "exclude-inbound-ports", "9090");

        Assert.StartsWith("the readiness probe of container app", OnlyWarning(pod), StringComparison.Ordinal);
        AssertJson(probe, pod.App()["readinessProbe"]);
    }

    [Theory]
    [InlineData("'ports':[{'containerPort':8080}]", "5")]
    [InlineData("", null)]
    public void Inject_OnlyAnAppThatServes_SleepsBeforeItStops(string container, string? seconds) =>
        Assert.Equal(seconds, Library(container).Injected().App().TextAt("lifecycle", "preStop", "sleep", "seconds"));

    [Fact]
    public void Inject_SeveralContainers_NeedsTheNameAndLeavesTheOthersOutside()
    {
        Assert.Equal(
            "set konsul.io/library-container to the container that uses the library: exporter, app", WithExporter(Library()).Refusal());

        var pod = With(With(WithExporter(Library()), "library-container", "app"), "pre-stop-seconds", "0");

        Assert.StartsWith("port 9100 of container exporter is outside the mesh", OnlyWarning(pod), StringComparison.Ordinal);
        AssertJson(Exporter, pod.App());
        Assert.Equal("app", LibraryContainer.Find(pod).TextAt("name"));
        Assert.Empty(PodInjector.Inject(With(pod, "exclude-inbound-ports", "9100"), new(), new()));
    }

    [Fact]
    public void Inject_AfterAnotherWebhookAddedAContainer_KeepsItsChoice() =>
        Assert.Equal("app", LibraryContainer.Find(WithExporter(Library().Injected()).Injected()).TextAt("name"));

    [Theory]
    [InlineData("library", "dotnet", "\"dotnet\" must be true or false")]
    [InlineData("library-container", "absent", "\"absent\" must be one of the pod's containers: app")]
    [InlineData("proxyless", "true", "a library pod has no xDS agent")]
    [InlineData("secrets", "true", "a library pod has no sidecar")]
    [InlineData("spiffe-socket", "true", "a library pod has no sidecar")]
    [InlineData("unlisted-ports", "false", "a library pod cannot close ports")]
    [InlineData("exclude-inbound-ports", "absent", "\"absent\" must be a port")]
    [InlineData("upstreams", "db:20200", "local port 20200 is already used by the library")]
    public void Inject_AnnotationThatCannotApply_IsRefused(string key, string value, string cause) =>
        Assert.StartsWith($"konsul.io/{key}: {cause}", With(Library(), key, value).Refusal(), StringComparison.Ordinal);

    [Theory]
    [InlineData("transparent-proxy", "true")]
    [InlineData("mtls-mode", "permissive")]
    [InlineData("exclude-outbound-ports", "5432")]
    [InlineData("proxy-log-level", "debug")]
    [InlineData("request-idle-timeout", "1h")]
    [InlineData("app-source-addr", "127.0.0.6")]
    [InlineData("proxy-memory-limit", "1Gi")]
    public void Inject_InertAnnotation_Warns(string key, string value) =>
        Assert.Equal($"konsul.io/{key} has no effect in a library pod", OnlyWarning(With(Library(), key, value)));

    [Fact]
    public void Inject_ContainerNameWithoutTheLibrary_Warns() => Assert.Equal(
        "konsul.io/library-container has no effect unless konsul.io/library is true", OnlyWarning(Annotated("library-container", "app")));

    [Fact]
    public void Inject_OptionsForSidecars_Warns() => Assert.StartsWith(
        "KONSUL_REPORT_PATHS of the injector's env applies only to sidecars",
        OnlyWarning(Library(), new() { Env = new Dictionary<string, string> { ["KONSUL_REPORT_PATHS"] = "false" } }),
        StringComparison.Ordinal);

    [Theory]
    [InlineData("'env':[{'name':'KONSUL__MESH__SERVER','value':'a:1'}]", "container app sets KONSUL__MESH__SERVER, which is reserved")]
    [InlineData("'env':[{'name':'Konsul__Mesh__Pod','value':'a/b'}]", "container app sets Konsul__Mesh__Pod, which is reserved")]
    [InlineData("'volumeMounts':[{'name':'own','mountPath':'/var/lib/konsul'}]", "the path /var/lib/konsul is reserved")]
    [InlineData("'ports':[{'containerPort':21000}]", "container app uses port 21000, but the library listens on 20200, 21000")]
    public void Inject_AppThatUsesWhatTheMeshNeeds_IsRefused(string container, string cause) =>
        Assert.StartsWith(cause, Library(container).Refusal(), StringComparison.Ordinal);

    [Theory]
    [InlineData("")]
    [InlineData(ServingApp)]
    public void Inject_Again_ChangesNothing(string container)
    {
        var pod = Library(container).Injected();
        var first = pod.DeepClone();

        Assert.Empty(PodInjector.Inject(pod, new(), new()));
        Assert.True(JsonNode.DeepEquals(first, pod));
        PodInjector.RemoveSidecar(pod);
        Assert.True(JsonNode.DeepEquals(first, pod.Injected()));
    }

    [Fact]
    public void Inject_CopyWithoutAnnotations_KeepsTheLibraryAndTheIdentity()
    {
        var pod = WithExporter(Library().Injected());
        pod["metadata"] = Json("{'name':'debug'}");

        Assert.True(InjectionPolicy.IsRequested(pod, new()));
        Assert.Equal("web", LibraryVariables.ServiceName(LibraryContainer.Find(pod.Injected())));
        Assert.Empty(pod.InitNames());
    }

    [Theory]
    [InlineData("true", "false")]
    [InlineData("false", "true")]
    public void Inject_SwitchedAfterInjection_NeedsANewInjectionAndLeavesNothing(string before, string after)
    {
        var pod = With(Serving(before).Injected(), "library", after);

        Assert.StartsWith("konsul.io/library was changed after injection", pod.Refusal(), StringComparison.Ordinal);
        PodInjector.RemoveSidecar(pod);
        Assert.True(JsonNode.DeepEquals(Serving(after).Injected().App(), pod.Injected().App()));
        Assert.Equal(Serving(after).Injected().InitNames(), pod.InitNames());

        static JsonObject Serving(string library) => With(Annotated("library", library, ServingApp), "hook-token", "0123456789abcdef");
    }

    [Theory]
    [InlineData("service-name", "other")]
    [InlineData("library-container", "exporter")]
    public void Inject_AnnotationChangedAfterInjection_IsRefused(string key, string value) => Assert.StartsWith(
        $"konsul.io/{key} was changed after injection",
        With(WithExporter(Library().Injected()), key, value).Refusal(),
        StringComparison.Ordinal);

    private static JsonObject Library(string container = "") => Annotated("library", "true", container);

    private static JsonObject With(JsonObject pod, string key, string value)
    {
        pod.At("metadata", "annotations")![$"konsul.io/{key}"] = value;
        return pod;
    }

    /// <summary>The exporter goes first, so that no test passes by taking the first container.</summary>
    private static JsonObject WithExporter(JsonObject pod)
    {
        pod.At("spec", "containers")!.AsArray().Insert(0, Json(Exporter));
        return pod;
    }

    private static string OnlyWarning(JsonObject pod, InjectorConfig? config = null) =>
        Assert.Single(PodInjector.Inject(pod, new(), config ?? new()));

    /// <summary>Each as NAME=VALUE, with its field or its Secret in place of a value that it refers to.</summary>
    private static IEnumerable<string> Variables(JsonObject container) =>
        from variable in container.ObjectsAt("env")
        let source = variable.TextAt("valueFrom", "fieldRef", "fieldPath") ?? variable.TextAt("valueFrom", "secretKeyRef", "name")
        select $"{variable.TextAt("name")}={source ?? variable.TextAt("value")}";
}
