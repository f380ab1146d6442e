using System.Net;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Queries;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;
using Cluster = Konsul.Mesh.Model.Snapshots.Cluster;

namespace Konsul.Mesh.Discovery.Tests.Translation;

/// <summary>By which address a proxy that captures traffic finds the upstream meant.</summary>
public sealed class VirtualAddressTests
{
    private readonly TestMesh _mesh = new TestMesh().WithCa();

    [Fact]
    public void Translate_AnUpstreamsCluster_HasTheServicesVirtualAddressAlsoWhileItHasNoInstance()
    {
        _mesh.Apply(new AssignVirtualAddresses());
        _mesh.Register("web", 80, upstreams: [TestMesh.To("api", 9191), TestMesh.To("far", 9292, "dc2")]);
        var before = AddressOf("api");
        _mesh.Register("api", 81);

        Assert.Equal(_mesh.Store.View.Catalog.VirtualAddress("api"), AddressOf("api"));
        Assert.Equal(before, AddressOf("api"));
        Assert.NotNull(before);
        Assert.Null(AddressOf("far", "dc2"));
    }

    /// <summary>A virtual service has no instances, and transparent callers declare no upstream for it.</summary>
    [Fact]
    public void Translate_TrafficIsCaptured_HasTheAddressesOfAServiceThatIsOnlyAnEntry()
    {
        _mesh.Apply(new AssignVirtualAddresses());
        _mesh.Register("web", 80);
        _mesh.Register("api", 81);
        _mesh.Apply(new SetConfigEntry { Entry = new ProxyDefaults { Name = "global", Mode = "transparent" } });
        _mesh.Apply(new SetConfigEntry { Entry = new ServiceResolver { Name = "shop", Redirect = new ResolverRedirect { Service = "api" } } });
        _mesh.Apply(new AssignManualAddresses { Service = "shop", Addresses = ["10.0.0.1"] });

        Assert.Equal(VirtualServices.AddressOf(_mesh.Store.View, "shop"), AddressOf("shop"));
        Assert.Equal([IPAddress.Parse("10.0.0.1")], ClusterOf("shop").ManualAddresses);
    }

    private IPAddress? AddressOf(string service, string datacenter = "dc1") => ClusterOf(service, datacenter).VirtualAddress;

    private Cluster ClusterOf(string service, string datacenter = "dc1")
    {
        var name = ResourceNames.Cluster(service, "default", datacenter);
        var resources = ProxyTranslator.Translate(_mesh.Store.View, "n1", TestMesh.SidecarOf("web"), TestMesh.Options, new ResourceCache())!.Resources;
        Assert.Null(ClusterMapping.TryRead(name, resources.Of(ResourceType.Cluster)[name].Wire.Body, out var cluster));
        return cluster!;
    }
}
