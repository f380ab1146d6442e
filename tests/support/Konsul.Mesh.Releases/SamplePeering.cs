using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Releases;

/// <summary>Peers two meshes through the gRPC port of the acceptor's server.</summary>
public static class SamplePeering
{
    /// <summary>The service that <see cref="ImportAsync"/> imports.</summary>
    public const string Imported = "ledger";

    /// <summary>
    /// Leaves the cluster with the imports of a peer that is gone, and with a peering that it dialed and the peer deleted. A server dials
    /// neither of them, so their state stays as it is, and a recording makes no server connect to an old address.
    /// </summary>
    /// <param name="peer">The name of the first peering.</param>
    public static async Task ImportAsync(ClusterProcesses cluster, string peer)
    {
        await using var peerCluster = await PreviousRelease.StartServersAsync(1);
        using AdminClient localApi = new(cluster, 0), peerApi = new(peerCluster, 0);
        var local = new Side("local", localApi, cluster.GrpcAddress(0));
        var remote = new Side(peer, peerApi, peerCluster.GrpcAddress(0));

        var deleted = remote with { Name = $"{peer}-deleted" };
        await EstablishAsync(dialer: local, acceptor: deleted);
        await peerApi.SendAsync(HttpMethod.Delete, $"/v1/peering/{local.Name}");
        await UntilStateAsync(local, deleted, "TERMINATED");

        await EstablishAsync(dialer: remote, acceptor: local);
        await ExportAllAsync(local, remote);
        await ExportAllAsync(remote, local);
        await AssertNewServiceCrossesAsync(remote, local, Imported);
        await peerCluster.KillAsync(0);
        await UntilStateAsync(local, remote, "FAILING");
    }

    public static async Task EstablishAsync(Side dialer, Side acceptor)
    {
        var token = await acceptor.Api.FieldAsync("PeeringToken", HttpMethod.Post, "/v1/peering/token", $$"""
            {"PeerName": "{{dialer.Name}}", "ServerExternalAddresses": ["{{acceptor.GrpcAddress}}"]}
            """);
        await dialer.Api.SendAsync(HttpMethod.Post, "/v1/peering/establish", $$"""
            {"PeerName": "{{acceptor.Name}}", "PeeringToken": "{{token}}", "Meta": {"role": "dialer"} }
            """);
        await UntilStateAsync(dialer, acceptor, "ACTIVE");
        await UntilStateAsync(acceptor, dialer, "ACTIVE");
    }

    public static Task ExportAllAsync(Side exporter, Side importer) => exporter.Api.PutAsync("/v1/config", $$"""
        {"Kind": "exported-services", "Name": "default", "Services": [{"Name": "*", "Consumers": [{"Peer": "{{importer.Name}}"}]}]}
        """);

    /// <summary>Registers a service with a sidecar at the exporter, and waits until the importer has its instance.</summary>
    public static async Task AssertNewServiceCrossesAsync(Side exporter, Side importer, string service)
    {
        await exporter.Api.PutAsync("/v1/catalog/register", $$"""
            {"Node": "exporter", "Address": "192.0.2.20",
             "Service": {"Service": "{{service}}-proxy", "Kind": "connect-proxy", "Port": 21000,
               "Proxy": {"DestinationServiceName": "{{service}}"} } }
            """);
        await exporter.Api.PutAsync("/v1/catalog/register", $$"""
            {"Node": "exporter", "Address": "192.0.2.20",
             "Service": {"Service": "{{service}}", "Port": 7000, "Tags": ["eu"], "Meta": {"v": "1"}, "Weights": {"Passing": 2} } }
            """);
        await Eventually.HoldsAsync($"{importer.Name} imports {service} from {exporter.Name}", async () =>
        {
            var instances = JsonNode.Parse(await importer.Api.GetAsync($"/v1/health/service/{service}?peer={exporter.Name}"))!.AsArray();
            return instances.Any(instance => (int)instance!["Service"]!["Port"]! == 7000);
        });
    }

    public static Task UntilStateAsync(Side side, Side peer, string state) =>
        Eventually.HoldsAsync($"the peering of {side.Name} with {peer.Name} is {state}", async () =>
        {
            var peering = await side.Api.GetAsync($"/v1/peering/{peer.Name}");
            return (string?)JsonNode.Parse(peering)!["State"] == state ? null : peering;
        });

    /// <param name="Name">What the other mesh calls this one.</param>
    public sealed record Side(string Name, AdminClient Api, string GrpcAddress);
}
