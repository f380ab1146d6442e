using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Catalog;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Model.Catalog;
using static Konsul.Mesh.Kubernetes.Tests.Catalog.ClusterObjects;

namespace Konsul.Mesh.Kubernetes.Tests.Catalog;

/// <summary>How the fields of Services, EndpointSlices and Nodes reach the catalog, or draw a warning.</summary>
public sealed class ServiceFieldsTests : IDisposable
{
    private readonly ClusterCache _cache = new();
    private readonly DesiredCatalog _desired;
    private readonly Dictionary<string, IReadOnlyList<CatalogRecord>> _catalog = [];
    private readonly HashSet<SyncWarning> _warnings = [];
    private readonly V1Pod _pod = Pod();

    public ServiceFieldsTests()
    {
        _desired = new DesiredCatalog(_cache, new MeshedNamespaces(_cache), () => { });
        _cache.Services.Transform = DefaultPort.Inherit;
        _pod.Spec.NodeName = "n1";
        _cache.Pods.Upsert(_pod);
    }

    public void Dispose() => _desired.Dispose();

    [Theory]
    [InlineData("http:80 admin:81, admin:81 http:80", "api:80 api_admin:81", true)]
    [InlineData("http:80, admin:81 http:80", "api:80 api_admin:81", true)]
    [InlineData(":80, admin:81 http:80", "api:80 api_admin:81", true)]
    [InlineData("http:80, admin:80 http:82", "api:82 api_admin:80", true)]
    [InlineData("http:80 admin:81, admin:81", "api_admin:81", true)]
    [InlineData("http:80 admin:81, admin:81, admin:81 metrics:90", "api_admin:81 api_metrics:90", true)]
    [InlineData("http:80 admin:81, admin:81, http:80 admin:81", "api:80 api_admin:81", false)]
    [InlineData("http:80 admin:81, admin:81, admin:81 http:80", "api:80 api_admin:81", true)]
    [InlineData("http:80 redis:81, redis:81, db:81", "api_db:81", true)]
    [InlineData("http:80 admin:81, :81", "api:81", false)]
    [InlineData("http:80, web:82", "api:82", false)]
    public void Ports_WhenTheListIsEdited_KeepTheirNames(string versions, string expected, bool warns)
    {
        foreach (var ports in versions.Split(", "))
        {
            _cache.Services.Upsert(Service(ports: Ports(ports)));
            while (PortAliases.Of(_cache.Services.Get("prod", "api")!).Count > 0)
                _cache.Services.Update("prod", "api", PortAliases.Advance);
        }

        Assert.Equal(expected, string.Join(' ', Instances()));
        Assert.Equal(warns ? ["Service DefaultPortNotFirst"] : [], Warnings());
    }

    [Fact]
    public void Selector_WhenItMoves_QueuesTheNewPodsFirst()
    {
        _cache.Pods.Upsert(Pod("green", "green"));
        _cache.Services.Upsert(Service("front"));
        Sync();

        _cache.Services.Upsert(Service("front", "green"));
        _desired.Refresh();

        Assert.Equal(("green.prod", "api-0.prod"), (_desired.Dequeue(), _desired.Dequeue()));
    }

    [Theory]
    [InlineData("10.96.0.5", "Cluster", "konsul-affinity-seconds=10800 konsul-for-nodes=n2 konsul-for-zones=a,b")]
    [InlineData("10.96.0.5", "Local", "konsul-affinity-seconds=10800 konsul-only-for-node=n1")]
    [InlineData("None", "Local", "")]
    public void AffinityPolicyAndHints_OnAPodWithManyLabels_FitInItsProxyRecord(string clusterIp, string policy, string expected)
    {
        var (service, slice) = (Service(clusterIp: clusterIp), Slice("api", (_pod, true)));
        (service.Spec.SessionAffinity, service.Spec.InternalTrafficPolicy) = ("ClientIP", policy);
        slice.Endpoints[0].Hints = new() { ForNodes = [new() { Name = "n2" }], ForZones = [new() { Name = "a" }, new() { Name = "b" }] };
        Enumerable.Range(0, 70).ToList().ForEach(i => _pod.SetLabel($"label-{i}", "x"));
        _cache.Services.Upsert(service);
        _cache.EndpointSlices.Upsert(slice);

        var meta = Sync().OfType<CatalogService>().Single(s => s.Proxy is not null).Meta;

        Assert.Equal(expected, string.Join(' ', meta.Where(m => m.Key.StartsWith('k')).Select(m => $"{m.Key}={m.Value}")));
        Assert.InRange(meta.Count, 62, 64);
    }

    [Fact]
    public void LocalPolicy_TerminatingPod_ServesUntilAnotherIsReadyOnItsNode()
    {
        var (service, slice) = (Service(), Slice("api", (_pod, false)));
        (service.Spec.InternalTrafficPolicy, _pod.Metadata.DeletionTimestamp) = ("Local", DateTime.UnixEpoch);
        slice.Endpoints[0].Conditions.Terminating = true;
        _cache.Services.Upsert(service);
        _cache.EndpointSlices.Upsert(slice);

        foreach (var (node, status) in new[] { ("n2", "passing"), ("n1", "critical") })
        {
            var other = Slice("api", (Pod("api-1"), true));
            (other.Metadata.Name, other.Endpoints[0].NodeName) = ("other", node);
            _cache.EndpointSlices.Upsert(other);
            Assert.All(Sync().OfType<CatalogCheck>(), check => Assert.Equal(status, check.Status));
        }
    }

    [Fact]
    public void Node_WhenItsLabelsChange_MovesItsPods()
    {
        foreach (var zone in new[] { "a", "b" })
        {
            _cache.Nodes.Upsert(Node("n1", "10.0.0.1", zone));
            var meta = Sync().OfType<CatalogNode>().Single().Meta;
            Assert.Equal(("eu", zone, "n1"), (meta["region"], meta["zone"], meta[KubernetesCatalog.HostKey]));
        }
    }

    [Theory]
    [InlineData("true", "true", true)]
    [InlineData("true", "false", false)]
    [InlineData("true", null, false)]
    [InlineData("false", "true", false)]
    public void UnlistedPorts_NeedCaptureAndTheAnnotation(string transparent, string? unlisted, bool expected)
    {
        _pod.Annotated(Annotations.TransparentProxy, transparent).Annotated(Annotations.UnlistedPorts, unlisted);

        Assert.Equal(expected, Sync().OfType<CatalogNode>().Single().Meta.ContainsKey(KubernetesCatalog.AnyPortKey));
    }

    [Fact]
    public void UnlistedPorts_ClosedOnAPermissivePod_Warns()
    {
        _pod.Annotated(Annotations.UnlistedPorts, "false").Annotated(Annotations.MutualTlsMode, "permissive");

        Assert.Equal(["Pod InvalidAnnotation"], Warnings());
    }

    [Theory]
    [InlineData(null)]
    [InlineData("other")]
    public void CustomSlice_WithAddressesOnly_LeadsToThePodAndWarnsOfTheRest(string? selector)
    {
        _cache.Pods.Upsert(Pod(ns: "staging", ip: "10.2.0.5"));
        _cache.Services.Upsert(Service("manual", selector));
        Assert.Empty(Instances());
        var slice = Slice("manual");
        slice.SetLabel("endpointslice.kubernetes.io/managed-by", "staff");
        slice.Endpoints = [new() { Addresses = ["10.1.0.5"] }];

        _cache.EndpointSlices.Upsert(slice);
        Assert.Equal(["manual:8080"], Instances());
        Assert.Empty(Warnings());

        _cache.EndpointSlices.Upsert(slice with { Endpoints = [.. slice.Endpoints, new() { Addresses = ["10.2.0.5"] }] });
        Assert.Equal(["EndpointSlice EndpointInOtherNamespace", "Service PartlyMeshed"], Warnings());
    }

    [Theory]
    [InlineData(Annotations.MutualTlsMode, "strict", true)]
    [InlineData(Annotations.MutualTlsMode, "permissive", false)]
    [InlineData(Annotations.ExcludeInboundPorts, "web", false)]
    public void ExternalIps_AreRecordedAndWarnWhileThePortRefusesPlaintext(string annotation, string value, bool warns)
    {
        var service = Service();
        service.Spec.ExternalIPs = ["192.0.2.1"];
        _pod.Annotated(annotation, value);
        _cache.Services.Upsert(service);

        Assert.Equal(warns ? ["Service PlaintextRefused"] : [], Warnings());
        Assert.Equal("192.0.2.1:80", Sync().OfType<CatalogService>().Last().Meta[KubernetesCatalog.ExternalAddressesKey]);
    }

    [Theory]
    [InlineData(2, "Cluster", null, "10.96.0.5:80 192.0.2.1:80 10.0.0.0:30080 10.0.1.0:30080", 0)]
    [InlineData(255, "Cluster", null, "10.96.0.5:80 192.0.2.1:80", 1)]
    [InlineData(1, "Cluster", "192.0.2.0/24", "10.96.0.5:80 10.0.0.0:30080", 1)]
    [InlineData(1, "Local", null, "10.96.0.5:80", 2)]
    public void LoadBalancer_EachAddress_IsCapturedOrDrawsAWarning(int nodes, string policy, string? range, string expected, int warnings)
    {
        var service = Service(ports: [new() { Port = 80, NodePort = 30080 }]);
        (service.Spec.InternalTrafficPolicy, service.Spec.LoadBalancerSourceRanges) = (policy, range is null ? null : [range]);
        V1LoadBalancerIngress[] ingress = [new() { Ip = "192.0.2.1" }, new() { Ip = "192.0.2.2", IpMode = "Proxy" }];
        service.Status = new() { LoadBalancer = new() { Ingress = ingress } };
        var all = Enumerable.Range(0, nodes).Select(i => Node($"n{i}", $"10.0.{i}.0")).Append(Node("six", "fd00::1"));

        Assert.Equal(expected, string.Join(' ', ServiceAddresses.Of(service, service.Spec.Ports[0], all, w => _warnings.Add(w))));
        Assert.Equal(warnings, _warnings.Count);
    }

    private string[] Instances() =>
        [.. Sync().OfType<CatalogService>().Where(s => s is { Proxy: null, Port: > 0 }).Select(s => $"{s.Service}:{s.Port}")];

    private string[] Warnings()
    {
        Sync();
        return [.. _warnings.Select(w => $"{w.Kind} {w.Reason}").Order(StringComparer.Ordinal)];
    }

    /// <summary>Translates only the queued pods, as the writer does, and returns the records of the test's pod.</summary>
    private IReadOnlyList<CatalogRecord> Sync()
    {
        _warnings.UnionWith(_desired.Refresh());
        while (_desired.Dequeue() is { } node)
            _catalog[node] = PodTranslator.Translate(_desired.InputsOf(node)!, w => _warnings.Add(w));
        return _catalog["api-0.prod"];
    }
}
