using System.Net;
using System.Net.Sockets;
using System.Text;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Proxy.NodeAgent;
using Konsul.Mesh.Proxy.NodeAgent.Configuration;
using Konsul.Mesh.Releases.Recordings;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Acl.Matrix;

/// <summary>
/// The rows again at a node agent that has the management token: its own routes, which MQTT devices use too, its cache and its relay.
/// </summary>
public sealed class AgentMatrixTests
{
    private static readonly RouteRow[] Rows = [.. RouteRow.All, new("GET", "/v1/agent/edge"), new("DELETE", "/v1/agent/edge/conflicts")];

    [Fact]
    [Trait("Suite", "long")]
    public async Task EveryRoute_EveryPrincipal_LeaksAndChangesNothing()
    {
        await using var victim = await VictimServer.StartAsync(TimeProvider.System);
        using var folder = new TemporaryFolder();
        var address = $"127.0.0.1:{FreePorts.Next()}";
        var origin = $"http://{address}";
        string[] options =
        [
            "--mode", "edge", "--node", "edge", "--advertise-addr", "127.0.0.1", "--token", AclServer.Root, "--agent-addr", address,
            "--server", $"127.0.0.1:{victim.Acl.Server.Server.GrpcPort}", "--dns-addr", "off", "--grpc-addr", "off",
            "--cache-dir", folder.Path,
        ];
        NodeAgentHost? agent = null;
        await using var program = new InProcessProgram(AgentSchema.Create(), options, TimeProvider.System, async context =>
        {
            await using var host = agent = new NodeAgentHost(context, new(context.Values, []), folder.Path, values => new(values, []));
            return await host.RunAsync();
        });
        await program.WaitUntilReadyAsync(victim.Acl.Server.Client, $"{origin}/health/ready");
        var state = new ReplicatedState(new(), "edge", null!, TimeProvider.System);
        RouteRow.AssertCover(Rows, agent!.Endpoints(new(state, null!, new("dc1"), null!)).SelectMany(endpoints => endpoints.Routes));
        await victim.Acl.MustAsync("PUT", $"{origin}/v1/agent/service/register?ns=shop", """
            {"Name":"till","Tags":["mark-catalog"],"Check":{"CheckID":"alive","TTL":"1h","Header":{"Authorization":["mark-credential"]}}}
            """);
        await Eventually.TrueAsync(() => victim.Acl.Server.Server.State.Catalog.Check("edge", "shop/alive") is not null, () => "no sync");
        var before = await DescribeAsync();
        await AssertEarlyDenialKeepsTheConnectionAsync(address).WaitAsync(Eventually.DefaultTimeout);

        foreach (var (row, ns) in from r in Rows from n in (string[])["shop", VictimServer.ReservedNamespaces[0]] select (r, n))
        {
            // Fills the cache with all that there is to leak.
            if (row.Method == "GET" && row.Target.Split('/') is ["", "v1", "kv" or "health" or "catalog", ..])
                await row.SendAsync(victim, AclServer.Root, ns, origin);
            foreach (var principal in victim.Principals)
            {
                var leaked = Marks.In((await row.SendAsync(victim, principal.Token, ns, origin)).Body).Except(principal.MayRead);
                Assert.True(!leaked.Any(), $"{principal.Name} reads {string.Join(' ', leaked)}: {row} in {ns}");
            }
        }

        Assert.Equal(before, await DescribeAsync());

        async Task<string> DescribeAsync() =>
            await victim.DescribeVictimAsync() + (await victim.Acl.MustAsync("GET", $"{origin}/v1/agent/checks?ns=shop")).Text;
    }

    private static async Task AssertEarlyDenialKeepsTheConnectionAsync(string address)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(IPEndPoint.Parse(address));
        using var reader = new StreamReader(client.GetStream());

        // Enough of the body that the relay flushes it.
        await SendAsync($"PUT /v1/acl/policy HTTP/1.1\r\nHost: {address}\r\nContent-Length: 50002\r\n\r\n{new string(' ', 50_000)}");
        Assert.Equal("HTTP/1.1 403 Forbidden", await reader.ReadLineAsync());
        await SendAsync($"{{}}GET /health/live HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n");

        Assert.Contains("HTTP/1.1 200 OK", await reader.ReadToEndAsync(), StringComparison.Ordinal);

        ValueTask SendAsync(string text) => client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(text));
    }
}
