using System.Net;
using System.Text;
using Konsul.Mesh.Releases;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Upgrades;

/// <summary>An ingress gateway of a release enforces the policies of an old or a new server, and its successor does so offline.</summary>
public sealed class GatewayUpgradeTests : IDisposable
{
    private const int MaxRequestBytes = 16;

    private readonly TemporaryFolder _folder = new();
    private readonly int _port = FreePorts.Next();

    [Theory]
    [InlineData("previous")]
    [InlineData("current")]
    public async Task Policies_InTheCacheOfThePreviousRelease_HoldWithoutAServer(string server)
    {
        var programs = server == "current" ? Programs.Folder : PreviousRelease.Folder;
        await using var cluster = await ClusterProcesses.StartAsync(
            new ClusterPlan { Size = 1, ProgramFolder = programs, Options = PreviousRelease.ServerOptions });
        using var api = new AdminClient(cluster, 0);
        var address = cluster.GrpcAddress(0);
        await SampleSidecar.SetProtocolAsync(api, "http");
        await WritePoliciesAsync(api, closedHost: "first.example.com");
        await using var app = await FakeApp.SayingAsync("api");
        await using var sidecar = await SidecarProcess.StartFromAsync(
            PreviousRelease.Folder, "api", _folder.Path, address,
            "--service", "api", "--service-port", $"{app.Port}", "--outbound-addr", "127.0.0.1:0",
            "--token", AdminClient.ManagementToken, "--drain-timeout", "1s");
        await using var previous = await StartGatewayAsync(PreviousRelease.Folder, address);
        await UntilPoliciesHoldAsync(closedHost: "first.example.com");

        // Once the cache has this change, it also has the instance that served the calls above.
        await WritePoliciesAsync(api, closedHost: "last.example.com");
        await Eventually.HoldsAsync("the last change is in the cache", async () =>
            (await File.ReadAllTextAsync(_folder.File("cache/resources.bin"), Encoding.Latin1))
                .Contains("last.example.com", StringComparison.Ordinal));
        await cluster.KillAsync(0);
        await previous.Process.EndAsync(Signal.Kill);
        await using var current = await StartGatewayAsync(Programs.Folder, address);

        await UntilPoliciesHoldAsync(closedHost: "last.example.com");
    }

    public void Dispose() => _folder.Dispose();

    private async Task WritePoliciesAsync(AdminClient api, string closedHost) => await api.PutAsync("/v1/config", $$"""
        {"Kind": "ingress-gateway", "Name": "way-in", "Listeners": [{"Port": {{_port}}, "Protocol": "http", "Services": [
          {"Name": "api", "Hosts": ["open.example.com"], "Edge": {"MaxRequestBytes": {{MaxRequestBytes}} } },
          {"Name": "admin", "Hosts": ["{{closedHost}}"], "Edge": {"AllowedSources": ["192.0.2.0/24"]} }]}]}
        """);

    private Task<SidecarProcess> StartGatewayAsync(string programs, string server) => SidecarProcess.StartGatewayFromAsync(
        programs, "gateway", _folder.Path, server,
        "--kind", "ingress", "--service", "way-in", "--service-id", "way-in", "--listen", "127.0.0.1:0",
        "--cache-dir", _folder.File("cache"), "--token", AdminClient.ManagementToken, "--drain-timeout", "1s");

    private async Task UntilPoliciesHoldAsync(string closedHost)
    {
        await UntilStatusAsync(HttpStatusCode.OK, "open.example.com", MaxRequestBytes);
        await UntilStatusAsync(HttpStatusCode.RequestEntityTooLarge, "open.example.com", MaxRequestBytes + 1);
        await UntilStatusAsync(HttpStatusCode.Forbidden, closedHost, bodyBytes: 0);
    }

    private Task UntilStatusAsync(HttpStatusCode status, string host, int bodyBytes) =>
        Eventually.HoldsAsync($"{bodyBytes} bytes for {host} get {status}", async () =>
        {
            using var client = new HttpClient { DefaultRequestHeaders = { Host = host } };
            using var body = new ByteArrayContent(new byte[bodyBytes]);
            using var response = await client.PostAsync($"http://127.0.0.1:{_port}/", body);
            return response.StatusCode == status ? null : $"{response.StatusCode} {await response.Content.ReadAsStringAsync()}";
        });
}
