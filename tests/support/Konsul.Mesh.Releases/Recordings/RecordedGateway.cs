using System.Net;
using System.Text;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Releases.Recordings;

/// <summary>The ingress gateway of a recording. It asks for a password, and its route answers by itself, so it needs no app.</summary>
public static class RecordedGateway
{
    public const string Service = "way-in";

    /// <summary>The name of the htpasswd file in the recording.</summary>
    public const string UserFile = "users";

    private const string Host = "staff.example.com";
    private const string Realm = "Staff";

    /// <summary>From <c>openssl passwd -apr1 -salt sample secret</c>.</summary>
    private const string Users = "alice:$apr1$sample$pFzWs7dlFl5Xh9OkZ770E1\n";

    public static string[] Options(string commit, string cache) =>
    [
        "--kind", "ingress", "--service", Service, "--service-id", Service, "--node", RecordedSidecar.NodeOf(commit),
        "--listen", "127.0.0.1:0", "--cache-dir", cache, "--token", AdminClient.ManagementToken, "--drain-timeout", "1s",
    ];

    public static async Task AssertAsksForThePasswordAsync(int port)
    {
        using var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{port}"), DefaultRequestHeaders = { Host = Host } };
        await Eventually.HoldsAsync("the right password reaches the route", async () =>
        {
            using var response = await GetAsync(client, "alice:secret");
            return response.StatusCode == HttpStatusCode.Gone ? null : $"{response.StatusCode}";
        });

        using var refused = await GetAsync(client, "alice:wrong");
        Assert.Equal(HttpStatusCode.Unauthorized, refused.StatusCode);
        Assert.Contains($"realm=\"{Realm}\"", $"{refused.Headers.WwwAuthenticate}", StringComparison.Ordinal);
    }

    /// <summary>Leaves the gateway's cache and its password file in <paramref name="output"/>.</summary>
    internal static async Task WriteAsync(ClusterProcesses cluster, AdminClient api, TemporaryFolder output)
    {
        using var scratch = new TemporaryFolder();
        var (cache, users, port) = (output.File("cache"), output.File(UserFile), FreePorts.Next());
        await File.WriteAllTextAsync(users, Users);
        await SampleSidecar.SetProtocolAsync(api, "http");
        await api.PutAsync("/v1/config", """{"Kind": "service-router", "Name": "staff", "Routes": [{"Response": {"StatusCode": 410} }]}""");
        await api.PutAsync("/v1/config", $$"""
            {"Kind": "ingress-gateway", "Name": "{{Service}}", "Listeners": [{"Port": {{port}}, "Protocol": "http", "Services": [
              {"Name": "staff", "Hosts": ["{{Host}}"], "Edge": {"BasicAuth": {"UserFile": "{{users}}", "Realm": "{{Realm}}"} } }]}]}
            """);

        await using var gateway = await SidecarProcess.StartGatewayFromAsync(
            PreviousRelease.Folder, Service, scratch.Path, cluster.GrpcAddress(0), Options(PreviousRelease.Newest, cache));
        await gateway.WaitUntilReadyAsync();
        await AssertAsksForThePasswordAsync(port);
        await Eventually.HoldsAsync("the rule is in the cache", async () =>
            (await File.ReadAllTextAsync(Path.Combine(cache, "resources.bin"), Encoding.Latin1)).Contains(Realm, StringComparison.Ordinal));
        await gateway.Process.EndAsync(Signal.Kill);
    }

    private static async Task<HttpResponseMessage> GetAsync(HttpClient client, string credentials)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, "/");
        request.Headers.Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(credentials)));
        return await client.SendAsync(request);
    }
}
