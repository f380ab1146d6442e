using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Secrets;

public sealed class DatabaseCheckTests(AclServer acl) : IClassFixture<AclServer>
{
    [Fact]
    public async Task Check_NamesDatabasesThatAreDownOrSilent_OnlyToThoseWhoMayReadTheConnections()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        await ConnectBothKindsAsync("silent", ((IPEndPoint)silent.LocalEndpoint).Port);
        await ConnectBothKindsAsync("down", FreePorts.Next());
        var other = await acl.TokenAsync("""operator = "read" database "app" { policy = "write" }""");

        var shown = await acl.AsAsync(AclServer.Root, "GET", "/v1/mesh/check");
        using var first = await silent.AcceptSocketAsync(TestContext.Current.CancellationToken);
        using var second = await silent.AcceptSocketAsync(TestContext.Current.CancellationToken);
        var areOpen = Array.ConvertAll([first, second], IsStillOpen);
        var hidden = await acl.AsAsync(other, "GET", "/v1/mesh/check");

        var check = JsonNode.Parse(shown.Text)!["Checks"]!.AsArray().Single(each => (string?)each!["ID"] == "database-connections")!;
        var findings = check["Findings"]!.AsArray().Select(finding => finding!.ToJsonString());
        Assert.Equal(4, findings.Count());
        Assert.All(findings, finding => Assert.Matches(finding.Contains("silent-") ? "No response within 3s" : "Cannot connect", finding));
        Assert.Equal([true, true], areOpen);
        Assert.DoesNotContain("hunter2", shown.Text);
        Assert.DoesNotContain("database-connections", hidden.Text);
    }

    /// <summary>A client that is still connected has not reached its own timeout, so the check did not wait for that.</summary>
    private static bool IsStillOpen(Socket client)
    {
        if (client.Available > 0)
        {
            client.Receive(new byte[client.Available]);
        }

        return !client.Poll(0, SelectMode.SelectRead);
    }

    private async Task ConnectBothKindsAsync(string name, int port)
    {
        await ConnectAsync($"{name}-postgres", "postgresql-database-plugin", $"postgresql://127.0.0.1:{port}/app");
        await ConnectAsync($"{name}-mysql", "mysql-database-plugin", $"tcp(127.0.0.1:{port})/");
    }

    private Task<JsonNode> ConnectAsync(string name, string plugin, string url)
    {
        var body = new JsonObject
        {
            ["plugin_name"] = plugin,
            ["connection_url"] = url,
            ["username"] = "manager",
            ["password"] = "hunter2",
            ["verify_connection"] = false,
        };
        return acl.VaultAsync("PUT", $"database/config/{name}", body.ToJsonString()).ExpectAsync(204);
    }
}
