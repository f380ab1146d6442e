using Konsul.Mesh.Discovery.Resources;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;
using InboundListener = Konsul.Mesh.Model.Snapshots.InboundListener;

namespace Konsul.Mesh.Discovery.Tests.Translation;

/// <summary>How the Config maps, upstream defaults and unusual names reach a sidecar.</summary>
public sealed class ProxyConfigTests
{
    private readonly TestMesh _mesh = new TestMesh().WithCa();

    public ProxyConfigTests() => _mesh.Register("web", 80, upstreams: [TestMesh.To("api", 9001), TestMesh.To("v1.api", 9002)]);

    private ServiceInstance Sidecar => _mesh.Store.View.Catalog.Instance("n1", TestMesh.SidecarOf("web"))!;

    [Theory]
    [InlineData("25000", 25000)]
    [InlineData("\"25000\"", 25000)]
    [InlineData("-1", null)]
    [InlineData("70000", null)]
    public void Translate_BindPort_ReplacesTheAdvertisedPortIfValid(string value, int? port)
    {
        Change(proxy => proxy with { ConfigJson = $$"""{"bind_address":"10.1.1.1","bind_port":{{value}}}""" });

        Assert.Equal(("10.1.1.1", port ?? Sidecar.Port), (Inbound().Address, Inbound().Port));
    }

    [Theory]
    [InlineData("127.0.0.1", "{}", "127.0.0.1")]
    [InlineData("localhost", "{}", "127.0.0.1")]
    [InlineData("127.0.0.1", """{"bind_address":"0.0.0.0"}""", "0.0.0.0")]
    [InlineData("127.0.0.1", "{}", "0.0.0.0", "transparent")]
    [InlineData("10.0.0.1", "{}", "0.0.0.0")]
    public void Translate_NoAddressOnALoopbackNode_BindsLoopback(string node, string config, string expected, string mode = "")
    {
        Change(proxy => proxy with { ConfigJson = config, Mode = mode });
        _mesh.Apply(new Register { Node = new Node { Name = "n1", Address = node } });

        Assert.Equal(expected, Inbound().Address);

        // Released proxies would reject every update after a change of this field.
        Assert.Equal("0.0.0.0", Wire.V1.Listener.Parser.ParseFrom(Resource(ResourceType.Listener, "inbound").Wire.Body).Address);
    }

    [Fact]
    public void Translate_QuotedNumberInProxyDefaults_IsApplied()
    {
        _mesh.Configure("""{"Kind":"proxy-defaults","Config":{"max_inbound_connections":"7"}}""");

        Assert.Equal(7, Inbound().MaxConnections);
    }

    [Fact]
    public void Translate_UpstreamConfig_OverridesServiceDefaultsForThatUpstream()
    {
        _mesh.Configure("""{"Kind":"service-defaults","Name":"web","UpstreamConfig":{"Defaults":{"Limits":{"MaxConnections":50}}}}""");
        Change(proxy => proxy with
        {
            Kept = proxy.Kept.SetItem("Upstreams", """
                [{"Config":{"limits":[{"max_connections":3}],"passive_health_check":{"max_failures":9}}},{"Config":{"limits":"junk"}}]
                """),
        });

        var (own, other) = (Cluster("api.default.dc1"), Cluster("v1.api.default.dc1"));
        Assert.Equal((3, 9, 50), (own.Limits.MaxConnections, own.OutlierDetection.ConsecutiveFailures, other.Limits.MaxConnections));
    }

    [Fact]
    public void Translate_UpstreamProtocolAndExternalSniInServiceDefaults_AreApplied()
    {
        _mesh.Configure("""{"Kind":"service-defaults","Name":"web","UpstreamConfig":{"Overrides":[{"Name":"api","Protocol":"grpc"}]}}""");
        _mesh.Configure("""{"Kind":"service-defaults","Name":"api","ExternalSNI":"api.example.com"}""");

        Assert.Equal((ServiceProtocol.Grpc, "api.example.com"), (Cluster("api.default.dc1").Protocol, Cluster("api.default.dc1").Sni));
        Assert.Equal(ServiceProtocol.Auto, Cluster("v1.api.default.dc1").Protocol);
    }

    [Theory]
    [InlineData("""{"Mode":"remote"}""", true)]
    [InlineData("""{"Mode":"none"}""", false)]
    public void Translate_MeshGatewayOfTheRegistration_AppliesToItsUpstreams(string mode, bool viaGateways)
    {
        Change(proxy => proxy with { Upstreams = [TestMesh.To("api", 9001, "dc2")], Kept = proxy.Kept.SetItem("MeshGateway", mode) });

        Assert.Equal(viaGateways, Translate().Remote.Contains(Discovery.Remote.RemoteService.GatewaysOf("dc2")));
    }

    [Fact]
    public void Translate_DottedServiceNamedLikeASubset_KeepsItsOwnCluster()
    {
        _mesh.Configure("""{"Kind":"service-resolver","Name":"api","DefaultSubset":"v1","Subsets":{"v1":{}}}""");

        Assert.Equal("v1.api", Cluster(Listener(ResourceNames.Upstream("127.0.0.1", 9002)).Outbound!.Cluster).Service);
        Assert.Equal("api", Cluster("v1.api.default.dc1").Service);
    }

    private void Change(Func<ProxyRegistration, ProxyRegistration> change) => _mesh.Apply(new Register
    {
        Node = new Node { Name = "n1", Address = "10.0.0.1" },
        Services = [Sidecar with { Proxy = change(Sidecar.Proxy!) }],
    });

    private ProxyTranslation Translate() =>
        ProxyTranslator.Translate(_mesh.Store.View, "n1", Sidecar.Id, TestMesh.Options, new ResourceCache())!;

    private EncodedResource Resource(ResourceType type, string name) => Translate().Resources.Of(type)[name];

    private InboundListener Inbound() => Listener(ResourceNames.Inbound).Inbound!;

    private ListenerResource Listener(string name)
    {
        Assert.Null(ListenerMapping.TryRead(name, Resource(ResourceType.Listener, name).Wire.Body, out var listener));
        return listener!;
    }

    private Model.Snapshots.Cluster Cluster(string name)
    {
        Assert.Null(ClusterMapping.TryRead(name, Resource(ResourceType.Cluster, name).Wire.Body, out var cluster));
        return cluster!;
    }
}
