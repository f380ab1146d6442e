using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Discovery.Tests.Translation;

/// <summary>The configuration of paths exposed without mTLS: listener port, path and app port.</summary>
public sealed class ExposeTests
{
    private const string ByDefaults = """{"Kind":"service-defaults","Name":"web","Expose":{"Paths":[{"Path":"/defaults","ListenerPort":21501}]}}""";
    private readonly TestMesh _mesh = new TestMesh().WithCa();

    public ExposeTests() => _mesh.Register("web", 80);

    [Fact]
    public void Translate_PathExposedByTheDefaults_LeadsToTheAppsUsualPort()
    {
        Assert.Empty(Exposed());

        _mesh.Configure(ByDefaults);

        Assert.Equal([(21501, "/defaults", 80)], Exposed());
    }

    [Fact]
    public void Translate_RegistrationExposesPathsToo_BeatsTheDefaults()
    {
        _mesh.Configure(ByDefaults);
        Expose("""{"paths":[{"path":"/own","listener_port":21502,"local_path_port":81}]}""");

        Assert.Equal([(21502, "/own", 81)], Exposed());
    }

    [Fact]
    public void Translate_InvalidRegistrationOfAnOlderVersion_IsIgnored()
    {
        Expose("""{"Paths":"all"}""");

        Assert.Empty(Exposed());
    }

    private void Expose(string json)
    {
        var sidecar = _mesh.Store.View.Catalog.Instance("n1", TestMesh.SidecarOf("web"))!;
        _mesh.Apply(new Register
        {
            Node = new Node { Name = "n1", Address = "10.0.0.1" },
            Services = [sidecar with { Proxy = sidecar.Proxy! with { Kept = sidecar.Proxy.Kept.SetItem("Expose", json) } }],
        });
    }

    private IEnumerable<(int Port, string Path, int AppPort)> Exposed()
    {
        var resources = ProxyTranslator.Translate(_mesh.Store.View, "n1", TestMesh.SidecarOf("web"), TestMesh.Options, new ResourceCache())!.Resources;
        Assert.Null(ListenerMapping.TryRead(ResourceNames.Inbound, resources.Of(ResourceType.Listener)[ResourceNames.Inbound].Wire.Body, out var listener));
        return listener!.Inbound!.Exposed.Select(e => (e.ListenerPort, e.Path, e.LocalPathPort));
    }
}
