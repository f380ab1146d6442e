using System.Collections.Immutable;
using System.Net;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Xds.Translation;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Xds;

public sealed class ClusterTranslatorTests
{
    [Fact]
    public void HeldEndpoint_HasTheLastPriority()
    {
        using var certs = new CertFactory();
        var identity = certs.Id("api");
        var cluster = new Model.Snapshots.Cluster { Name = "api", Service = "api", Datacenter = "dc1", Sni = "api", Identity = identity };
        ImmutableArray<Endpoint> endpoints =
        [
            new("held", "10.0.0.3", 1, 1) { IsHeld = true, IsDirectOnly = true, TrialPercent = 20 },
            new("silent", "10.0.0.2", 1, 1) { IsSilent = true },
            new("unready", "10.0.0.4", 1, 1) { IsDirectOnly = true },
            new("ready", "10.0.0.1", 1, 1),
        ];
        var empty = new ProxySnapshot { Version = 1, Service = "web" };
        var snapshot = empty with { Clusters = empty.Clusters.Add("api", cluster), Endpoints = empty.Endpoints.Add("api", endpoints) };

        var assignment = new ClusterTranslator(snapshot, new(), reportsLoad: false).Endpoints("api", host => [IPAddress.Parse(host)]);

        var levels = assignment.Endpoints
            .Select(level => $"{level.Priority} {level.LbEndpoints.Single().Endpoint.Address.SocketAddress.Address}");
        Assert.Equal(["0 10.0.0.1", "1 10.0.0.2", "2 10.0.0.3"], levels);
    }
}
