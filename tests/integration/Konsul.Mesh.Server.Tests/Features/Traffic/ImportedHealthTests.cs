using System.Collections.Immutable;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Peerings;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Traffic;

/// <summary>The peer east exports ledger, which web calls, and vault, which is idle and has one failing instance of two.</summary>
public sealed class ImportedHealthTests(AclServer acl) : IClassFixture<AclServer>, IAsyncLifetime
{
    public async ValueTask InitializeAsync()
    {
        using var certs = new CertFactory();
        var server = acl.Server.Server;
        if (server.State.Peerings.Find("east") is not null)
            return;

        var mesh = new PeerMesh($"{certs.TrustDomain}", "dc1", certs.Bundle.Roots, []);
        var peering = new SetPeering { Peering = new() { Name = "east", Id = "id", Salt = "salt", Secret = "secret", Mesh = mesh } };
        var imports = new UpdateImports
        {
            Peer = "east",
            Session = "",
            Services = [Import("ledger", CheckStatus.Passing), Import("vault", CheckStatus.Passing, CheckStatus.Critical)],
        };
        await server.Log.ProposeAsync(CommandCodec.Encode(peering));
        await server.Log.ProposeAsync(CommandCodec.Encode(imports));
        server.Traffic.Report("web", 1, Reports.Sent("web", "ledger@east", 10));
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    [Theory]
    [InlineData("ledger@east", 1, 1)]
    [InlineData("vault@east", 2, 1)]
    public async Task Services_ImportedService_CountsThePeersInstances(string name, int instances, int healthy)
    {
        var service = (await acl.MustAsync("GET", $"/v1/mesh/traffic/services?service={name}")).Json.GetProperty("Services")[0];

        Assert.Equal((instances, healthy), (service.GetProperty("Instances").GetInt32(), service.GetProperty("Healthy").GetInt32()));
    }

    [Theory]
    [InlineData("read", "passing")]
    [InlineData("deny", "unknown")]
    public async Task Map_ImportedService_ShowsItsHealthOnlyToReadersOfItsName(string policy, string health)
    {
        var token = await acl.TokenAsync($$"""service_prefix "" { policy = "read" } service "ledger" { policy = "{{policy}}" }""");

        var nodes = (await acl.AsAsync(token, "GET", "/v1/mesh/traffic/map?window=1h")).Json.GetProperty("Nodes").EnumerateArray();

        Assert.Equal(health, nodes.Single(node => node.Text("ID") == "ledger@east").Text("Health"));
    }

    private static ImportedService Import(string name, params CheckStatus[] statuses) => new()
    {
        Peer = "east",
        Name = name,
        Instances =
        [
            .. statuses.Select((status, i) => new ImportedInstance(
                "far", $"{name}-{i}", "far.test", 80, status, 1, [], ImmutableSortedDictionary<string, string>.Empty)),
        ],
    };
}
