using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Discovery.Tests.Translation;

public sealed class RemoteHealthTests
{
    [Theory]
    [InlineData("local", 0, "dc2 has no healthy mesh gateway")]
    [InlineData("remote", 0, "dc2 has no healthy mesh gateway")]
    [InlineData("none", 1, "")]
    public void Datacenter_WithoutAMeshGateway_IsOutOfReachInEveryModeThatUsesOne(string mode, int healthy, string reason)
    {
        var resolver = new UpstreamResolver(new TestMesh().WithCa().Store.View, TestMesh.Options);
        var target = resolver.Default("api").Clusters[0] with { Datacenter = "dc2", MeshGateway = mode };
        var services = RemoteView.Empty.Services
            .Add(target.Remote, [new Endpoint("n2/api", "10.2.0.1", 21000, 1)])
            .Add(RemoteService.GatewaysOf("dc2"), []);

        Assert.Equal((healthy, reason), resolver.Health(target, new RemoteView { Datacenters = ["dc2"], Services = services }));
    }
}
