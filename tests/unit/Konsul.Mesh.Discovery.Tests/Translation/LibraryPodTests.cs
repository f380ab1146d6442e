using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Discovery.Tests.Translation;

/// <summary>A library pod that is named api, with the Service ports api and api_admin. The library serves only its own app's.</summary>
public sealed class LibraryPodTests
{
    private readonly TestMesh _mesh = new TestMesh().WithCa();

    [Theory]
    [InlineData("api")]
    [InlineData("api_admin")]
    public void Translate_PortOfAnotherContainer_GetsPlaintextInsteadOfMeshCalls(string foreignPort)
    {
        _mesh.Pod("api-0", "prod", "10.1.0.2", [("api", 8080), ("api_admin", 9100)]);
        var proxies = _mesh.Store.View.Catalog.InstancesOn("api-0").Where(record => record.Proxy is not null)
            .Select(record => record with { Meta = record.Meta.Add(InProcessProxy.MetaKey, InProcessProxy.AspNetCore) })
            .Select(record => record.Proxy!.DestinationServiceName == $"prod/{foreignPort}"
                ? record with { Proxy = record.Proxy with { LocalServicePort = 0 } }
                : record);

        _mesh.Apply(new Register { Node = _mesh.Store.View.Catalog.Node("api-0")!, Services = [.. proxies] });

        var view = _mesh.Store.View;
        foreach (var port in (string[])["api", "api_admin"])
        {
            Assert.Equal(port == foreignPort, PodRecords.IsUnmeshed(view.Catalog, view.Catalog.Instances($"prod/{port}").Single()));
            Assert.Equal(port == foreignPort ? 0 : 1, EndpointsTranslator.Translate(view, $"prod/{port}").Count);
        }
    }
}
