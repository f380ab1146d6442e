using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Discovery.Tests.Translation;

/// <summary>The proxies' token reads only the service "open". Both it and "closed" are registered, and "absent" is not.</summary>
public sealed class UnreadableServicesTests
{
    private static readonly ReadAccess Access = new(_ => false, IsOpen, instance => IsOpen(instance.Name));

    private readonly TestMesh _mesh = new TestMesh().WithCa();

    public UnreadableServicesTests()
    {
        _mesh.Configure("""{"Kind":"proxy-defaults","Name":"global","Config":{"protocol":"http"}}""");
        _mesh.Register("open", 80);
        _mesh.Register("closed", 80);
    }

    [Theory]
    [InlineData("closed", "closed")]
    [InlineData("open", "")]
    [InlineData("absent", "")]
    [InlineData("*", "")]
    public void IngressGateway_NamesOnlyAListedServiceThatHasInstances(string service, string expected)
    {
        _mesh.Configure($$"""
            {"Kind":"ingress-gateway","Name":"edge","Listeners":[{"Port":8080,"Protocol":"http","Services":[{"Name":"{{service}}"}]}]}
            """);
        Register("edge", ServiceKind.IngressGateway);

        Assert.Equal(expected, UnreadableOf("edge"));
    }

    [Fact]
    public void TerminatingGateway_NamesALinkedServiceThatHasInstances()
    {
        _mesh.Configure("""
            {"Kind":"terminating-gateway","Name":"edge","Services":[{"Name":"billing"},{"Name":"open-billing"},{"Name":"absent"}]}
            """);
        Register("edge", ServiceKind.TerminatingGateway);
        Register("billing", ServiceKind.Typical);
        Register("open-billing", ServiceKind.Typical);

        Assert.Equal("billing", UnreadableOf("edge"));
    }

    [Fact]
    public void Sidecar_NamesAnUpstreamThatHasInstances()
    {
        _mesh.Register("web", 80, upstreams: [TestMesh.To("open", 9001), TestMesh.To("closed", 9002), TestMesh.To("absent", 9003)]);

        Assert.Equal("closed", UnreadableOf(TestMesh.SidecarOf("web")));
    }

    private static bool IsOpen(string service) => service.StartsWith("open", StringComparison.Ordinal);

    private void Register(string name, ServiceKind kind) => _mesh.Apply(new Register
    {
        Node = new Node { Name = "n1", Address = "10.0.0.1" },
        Services =
        [
            new() { Node = "n1", Id = name, Name = name, Kind = kind, Port = 1, Proxy = kind == ServiceKind.Typical ? null : new() },
        ],
    });

    private string UnreadableOf(string proxyId)
    {
        var translation = ProxyTranslator.Translate(_mesh.Store.View, "n1", proxyId, TestMesh.Options, new ResourceCache(), Access);
        Assert.NotNull(translation);
        return string.Join(' ', UnreadableServices.Of(_mesh.Store.View, translation));
    }
}
