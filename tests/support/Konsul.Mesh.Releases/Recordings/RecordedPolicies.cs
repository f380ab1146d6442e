using System.Net;
using System.Text;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Releases.Recordings;

/// <summary>An ingress gateway with a size limit at one host and an allowlist at another. Its routes answer by themselves.</summary>
public static class RecordedPolicies
{
    private const int MaxRequestBytes = 16;
    private const string OpenHost = "open.example.com";
    private const string ClosedHost = "closed.example.com";

    public static async Task AssertEnforcedAsync(int port)
    {
        await UntilStatusAsync(port, HttpStatusCode.Gone, OpenHost, MaxRequestBytes);
        await UntilStatusAsync(port, HttpStatusCode.RequestEntityTooLarge, OpenHost, MaxRequestBytes + 1);
        await UntilStatusAsync(port, HttpStatusCode.Forbidden, ClosedHost, bodyBytes: 0);
    }

    internal static async Task WriteAsync(ClusterProcesses cluster, AdminClient api, string cache)
    {
        using var scratch = new TemporaryFolder();
        var port = FreePorts.Next();
        await SampleSidecar.SetProtocolAsync(api, "http");
        foreach (var service in new[] { "shop", "admin" })
        {
            await api.PutAsync("/v1/config", $$"""
                {"Kind": "service-router", "Name": "{{service}}", "Routes": [{"Response": {"StatusCode": 410} }]}
                """);
        }

        await api.PutAsync("/v1/config", $$"""
            {"Kind": "ingress-gateway", "Name": "{{RecordedGateway.Service}}",
             "Listeners": [{"Port": {{port}}, "Protocol": "http", "Services": [
               {"Name": "shop", "Hosts": ["{{OpenHost}}"], "Edge": {"MaxRequestBytes": {{MaxRequestBytes}} } },
               {"Name": "admin", "Hosts": ["{{ClosedHost}}"], "Edge": {"AllowedSources": ["192.0.2.0/24"]} }]}]}
            """);

        await using var gateway = await SidecarProcess.StartGatewayFromAsync(
            PreviousRelease.Folder, RecordedGateway.Service, scratch.Path, cluster.GrpcAddress(0),
            RecordedGateway.Options(PreviousRelease.Newest, cache));
        await gateway.WaitUntilReadyAsync();
        await AssertEnforcedAsync(port);
        await Eventually.HoldsAsync("the policies are in the cache", async () =>
        {
            var resources = await File.ReadAllTextAsync(Path.Combine(cache, "resources.bin"), Encoding.Latin1);
            return resources.Contains(ClosedHost, StringComparison.Ordinal);
        });
        await gateway.Process.EndAsync(Signal.Kill);
    }

    private static Task UntilStatusAsync(int port, HttpStatusCode status, string host, int bodyBytes) =>
        Eventually.HoldsAsync($"{bodyBytes} bytes for {host} get {status}", async () =>
        {
            using var client = new HttpClient { DefaultRequestHeaders = { Host = host } };
            using var body = new ByteArrayContent(new byte[bodyBytes]);
            using var response = await client.PostAsync($"http://127.0.0.1:{port}/", body);
            return response.StatusCode == status ? null : $"{response.StatusCode} {await response.Content.ReadAsStringAsync()}";
        });
}
