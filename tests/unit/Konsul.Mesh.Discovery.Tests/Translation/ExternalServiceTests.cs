using Konsul.Mesh.Discovery.Diagnosis;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Discovery.Tests.Translation;

public sealed class ExternalServiceTests
{
    [Fact]
    public void Endpoints_WhileEveryExternalInstanceIsCritical_OmitTheGateway()
    {
        var mesh = new TestMesh().WithCa();
        mesh.Configure("""{"Kind":"terminating-gateway","Name":"egress","Services":[{"Name":"billing"}]}""");
        Register("gateway", "egress", CheckStatus.Passing, ServiceKind.TerminatingGateway);
        Register("one", "billing", CheckStatus.Critical);
        Register("two", "billing", CheckStatus.Warning);
        var stamp = EndpointsTranslator.CacheVersion(mesh.Store.View, "billing");
        Assert.Equal((1, ""), Health());

        Register("two", "billing", CheckStatus.Critical);

        Assert.Equal((0, EmptyReason.Unhealthy), Health());
        Assert.NotEqual(stamp, EndpointsTranslator.CacheVersion(mesh.Store.View, "billing"));

        (int, string) Health()
        {
            var resolver = new UpstreamResolver(mesh.Store.View, TestMesh.Options);
            return resolver.Health(resolver.Default("billing").Clusters[0], RemoteView.Empty);
        }

        void Register(string node, string name, CheckStatus status, ServiceKind kind = ServiceKind.Typical) => mesh.Apply(new Register
        {
            Node = new Node { Name = node, Address = "10.0.0.1" },
            Services = [new ServiceInstance { Node = node, Id = name, Name = name, Kind = kind, Port = 443 }],
            Checks = [new HealthCheck { Node = node, CheckId = "up", Name = "up", ServiceId = name, Status = status }],
        });
    }
}
