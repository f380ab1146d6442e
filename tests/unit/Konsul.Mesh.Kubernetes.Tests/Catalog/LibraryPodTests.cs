using System.Text.Json.Nodes;
using k8s;
using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Model.Catalog;
using static Konsul.Mesh.Kubernetes.Tests.Catalog.ClusterObjects;

namespace Konsul.Mesh.Kubernetes.Tests.Catalog;

/// <summary>The records of pods that the injector has set up for the library.</summary>
public sealed class LibraryPodTests
{
    private readonly List<SyncWarning> _warnings = [];

    /// <param name="expected">The proxy records, as SERVICE:APP_PORT. Port 9100 belongs to another container.</param>
    [Theory]
    [InlineData("http:8080 grpc:9090", null, "api:8080 api_grpc:9090")]
    [InlineData("http:8080 admin:9091", "9091", "api:8080")]
    [InlineData("http:8080 metrics:9100", null, "api:8080")]
    [InlineData("metrics:9100 http:8080", null, "api:0 api_http:8080")]
    public void Translate_ServicePorts_AreInTheMeshIfTheAppServesThem(string ports, string? excluded, string expected)
    {
        var records = Translate(LibraryPod().Annotated(Annotations.ExcludeInboundPorts, excluded), Service(ports: Ports(ports)));

        var proxies = records.OfType<CatalogService>().Where(record => record.Proxy is not null).ToList();
        Assert.Equal(expected, string.Join(' ', proxies.Select(p => $"{p.Proxy!.DestinationServiceName}:{p.Proxy.LocalServicePort}")));
        Assert.All(proxies, proxy => Assert.Equal((21000, "transparent"), (proxy.Port, proxy.Proxy!.Mode)));
        Assert.All(proxies, proxy => Assert.Contains(InProcessProxy.MetaKey, proxy.Meta.Keys));
        Assert.Equal(2, records.OfType<CatalogService>().Count(record => record.Proxy is null));
        Assert.Empty(_warnings);
    }

    [Fact]
    public void Translate_PodWithoutAnAddressOrAService_IsRegisteredWithItsUpstreams()
    {
        var pod = LibraryPod().Annotated(Annotations.Upstreams, "db:5432");
        pod.Status.PodIP = null;

        var proxy = Translate(pod).OfType<CatalogService>().Single(record => record.Proxy is not null);

        Assert.Equal("api-sidecar-proxy", proxy.ID);
        Assert.Equal(5432, Assert.Single(proxy.Proxy!.Upstreams).LocalBindPort);
    }

    [Fact]
    public void Translate_SidecarSettings_StaysStrictAndOpensNoUnlistedPort()
    {
        var pod = LibraryPod().Annotated(Annotations.TransparentProxy, "true").Annotated(Annotations.UnlistedPorts, "true");

        var records = Translate(pod, Service().Annotated(Annotations.MutualTlsMode, "permissive"));

        Assert.False(pod.IsCaptured());
        Assert.DoesNotContain(KubernetesCatalog.AnyPortKey, ((CatalogNode)records[0]).Meta.Keys);
        Assert.DoesNotContain(KubernetesCatalog.MutualTlsModeKey, records.OfType<CatalogService>().SelectMany(record => record.Meta.Keys));
        Assert.EndsWith("the library is strict", Assert.Single(_warnings).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Translate_ExposedService_WarnsThatPlaintextIsRefused()
    {
        var service = Service();
        service.Spec.Type = "NodePort";

        Translate(LibraryPod(), service);

        Assert.Equal("PlaintextRefused", Assert.Single(_warnings).Reason);
    }

    [Fact]
    public void UsesLibrary_AnnotationsAlone_DecideNothing()
    {
        Assert.False(Pod().Annotated(Annotations.Library, "true").UsesLibrary());
        Assert.False(Pod(injected: false).Annotated(Annotations.Library, "true").Annotated(Annotations.Status, "injected").IsInjected());
        Assert.True(LibraryPod().Annotated(Annotations.Library, "false").UsesLibrary());
    }

    private static V1Pod LibraryPod()
    {
        var pod = Pod(injected: false).Annotated(Annotations.Library, "true").Annotated(Annotations.LibraryContainer, "app");
        pod.Spec.Containers.Add(new() { Name = "exporter", Ports = [new() { ContainerPort = 9100 }] });
        var json = JsonNode.Parse(KubernetesJson.Serialize(pod))!.AsObject();
        PodInjector.Inject(json, new(), new());
        return KubernetesJson.Deserialize<V1Pod>(json.ToJsonString());
    }

    private IReadOnlyList<CatalogRecord> Translate(V1Pod pod, params V1Service[] services) =>
        PodTranslator.Translate(new(pod, null, services, []), _warnings.Add);
}
