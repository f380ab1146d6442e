using k8s.Models;
using Konsul.Mesh.Kubernetes.Catalog;
using static Konsul.Mesh.Kubernetes.Tests.Catalog.ClusterObjects;

namespace Konsul.Mesh.Kubernetes.Tests.Catalog;

public sealed class PortAliasesTests
{
    private const int MaxSteps = 12;

    /// <summary>Every way to give two or three of four names to the ports 80, 81 and 82.</summary>
    private static readonly string[] Versions =
    [
        .. from first in "abcd"
           from second in "abcd"
           from third in "abcd-"
           where first != second && first != third && second != third
           select third == '-' ? $"{first}:80 {second}:81" : $"{first}:80 {second}:81 {third}:82",
    ];

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(4)]
    [InlineData(MaxSteps)]
    public void Advance_AfterAnyTwoEdits_MovesEachAddressOnlyToARegisteredNameAndEnds(int stepsBetween)
    {
        foreach (var (first, second) in Versions.SelectMany(_ => Versions, (first, second) => (first, second)))
        {
            var service = Edit(Service(ports: Ports("a:80 b:81 c:82")), first, stepsBetween);
            service = Edit(service, second, MaxSteps);

            Assert.Equal(service.NamedPorts(), service.CatalogPorts());
        }
    }

    [Fact]
    public void Inherit_ForAHeadlessService_RenamesAtOnce()
    {
        var old = Service(clusterIp: "None", ports: Ports("http:80 admin:81"));

        var renamed = DefaultPort.Inherit(old, Service(clusterIp: "None", ports: Ports("http:80 ops:81")));

        Assert.Equal(["prod/api", "prod/api_ops"], renamed.CatalogPorts().Select(port => port.Name));
    }

    private static V1Service Edit(V1Service old, string ports, int steps)
    {
        var service = DefaultPort.Inherit(old, Service(ports: Ports(ports)));
        AssertSafe(old, service);
        for (var step = 0; step < steps && PortAliases.Of(service).Count > 0; step++)
        {
            (old, service) = (service, PortAliases.Advance(service));
            AssertSafe(old, service);
        }

        return service;
    }

    /// <summary>The servers may hold the instances of either version together with the addresses of the other.</summary>
    private static void AssertSafe(V1Service before, V1Service after)
    {
        Assert.Distinct(after.CatalogPorts().Select(port => port.Name));
        var lasting = before.TcpPorts().Select(port => port.Port).Intersect(after.TcpPorts().Select(port => port.Port)).ToList();
        foreach (var (addresses, instances) in new[] { (before, after), (after, before) })
        {
            var registered = instances.CatalogPorts().Select(port => (port.Name, port.Port.Port));
            var addressed = PortAliases.Addressed(addresses).Select(port => (port.Name, port.Port.Port));
            Assert.Empty(addressed.Where(port => lasting.Contains(port.Port)).Except(registered));
        }
    }
}
