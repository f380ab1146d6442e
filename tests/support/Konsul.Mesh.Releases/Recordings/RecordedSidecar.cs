using System.Net;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Releases.Recordings;

/// <summary>The sidecar of a recording. Its service is its own upstream, so one process is both ends of an mTLS connection.</summary>
public static class RecordedSidecar
{
    public const string Service = "web";

    /// <summary>Names the revision of the service's resolver. From the fifth release on, the cache holds it.</summary>
    public const string Revision = "sample-revision";

    /// <summary>Keeps the host name out of a recording. The first release refuses --node and uses the node of its server.</summary>
    public static string NodeOf(string commit) => commit == PreviousRelease.First ? "" : "node-0";

    public static string[] Options(string commit, string cache, int appPort, int inboundPort, int upstreamPort, int outboundPort = 0) =>
    [
        "--service", Service, "--service-id", Service, "--token", AdminClient.ManagementToken, "--cache-dir", cache,
        "--service-port", $"{appPort}", "--inbound-addr", $"127.0.0.1:{inboundPort}", "--upstream", $"{Service}:{upstreamPort}",
        "--outbound-addr", $"127.0.0.1:{outboundPort}", "--drain-timeout", "1s",
        .. NodeOf(commit) is { Length: > 0 } node ? ["--node", node] : Array.Empty<string>(),
    ];

    public static async Task AssertCallsAsync(int upstreamPort, KeyValuePair<string, HttpStatusCode>[] calls)
    {
        Assert.NotEmpty(calls);
        using var client = new HttpClient();
        foreach (var (path, status) in calls)
        {
            await Eventually.HoldsAsync($"{path} returns {status}", async () =>
            {
                using var response = await client.GetAsync($"http://127.0.0.1:{upstreamPort}{path}");
                return response.StatusCode == status ? null : $"{response.StatusCode} {await response.Content.ReadAsStringAsync()}";
            });
        }
    }
}
