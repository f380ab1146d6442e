using System.Net;
using Konsul.Mesh.Releases;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Secrets;

/// <summary>A setting of the runtime keeps MySqlConnector from fetching issuers, so only the real program shows that it holds.</summary>
public sealed class MySqlIssuerDownloadTests
{
    [Fact]
    public async Task MySql_CertificateNamesAnIssuerUrl_IsNotFetchedInAnyMode()
    {
        using var database = new IncompleteChainServer(OfferTlsAsync);
        var plan = new ClusterPlan { Size = 1, Options = [.. PreviousRelease.ServerOptions] };
        await using var cluster = await ClusterProcesses.StartAsync(plan);
        using var api = new AdminClient(cluster, 0);

        foreach (var mode in new[] { "preferred", "skip-verify", "true" })
        {
            var connection = SampleMySql.Connection($"127.0.0.1:{database.Port}");
            connection["connection_url"] = $"{connection["connection_url"]}?tls={mode}";
            var earlier = database.Connections;

            await api.SendAsync(HttpMethod.Post, "/v1/database/config/shop", connection.ToJsonString(), HttpStatusCode.ServiceUnavailable);

            Assert.NotEqual(earlier, database.Connections);
            Assert.Equal(0, database.Downloads);
        }
    }

    /// <summary>Sends a greeting of protocol version 10 with every basic capability, and reads the client's request for TLS.</summary>
    private static async Task OfferTlsAsync(Stream client)
    {
        byte[] greeting =
        [
            10, .. "8.0.0\0"u8,
            1, 0, 0, 0, .. "12345678\0"u8, // The connection's ID, and the start of the challenge.
            0xff, 0xff, 45, 2, 0, // The capabilities, the character set and the status.
            0x08, 0, 21, .. new byte[10], // Authentication plugins, and the length of the challenge.
            .. "901234567890\0"u8, .. "mysql_native_password\0"u8,
        ];
        byte[] packet = [(byte)greeting.Length, 0, 0, 0, .. greeting];
        await client.WriteAsync(packet);
        await client.ReadExactlyAsync(new byte[36]);
    }
}
