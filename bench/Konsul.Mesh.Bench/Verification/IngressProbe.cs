using System.Net;
using Konsul.Mesh.Bench.Certificates;
using Konsul.Mesh.Bench.Pairs;
using Konsul.Mesh.Bench.Processes;

namespace Konsul.Mesh.Bench.Verification;

/// <summary>Checks a gateway's host routing and header edits over HTTP/1.1 and HTTP/2.</summary>
internal static class IngressProbe
{
    public static async Task<string> RunAsync(ProxyPair pair, TimeSpan deadline, TimeProvider time, CancellationToken cancel)
    {
        using var client = new HttpClient(new SocketsHttpHandler
        {
            UseProxy = false,
            SslOptions = { RemoteCertificateValidationCallback = (_, _, _, _) => true },
        });
        client.Timeout = deadline;
        foreach (var version in new[] { HttpVersion.Version11, HttpVersion.Version20 })
        {
            await Poll.UntilAsync($"ingress over HTTP/{version}", async _ =>
            {
                pair.Outbound.ThrowIfEnded();
                using var routed = await SendAsync(version, MeshCertificates.ServerName);
                using var unknown = await SendAsync(version, "unknown.bench.internal");
                var (seen, headers) = (await routed.Content.ReadAsStringAsync(cancel), routed.Headers);
                return seen != "for=127.0.0.1 proto=https real-ip= gateway=edge baggage=" ? $"the app received {seen}"
                    : !headers.Contains("strict-transport-security") || headers.Contains("server") ? $"response headers {headers}"
                    : unknown.StatusCode != HttpStatusCode.NotFound ? $"status {(int)unknown.StatusCode} for an unknown host"
                    : null;
            }, deadline, time, cancel);
        }

        return "routes by host and edits request and response headers over HTTP/1.1 and HTTP/2";

        async Task<HttpResponseMessage> SendAsync(Version version, string host)
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, pair.Address(Body.Api))
            {
                Version = version,
                VersionPolicy = HttpVersionPolicy.RequestVersionExact,
                Headers =
                {
                    { "Host", host }, { NginxApp.EchoHeader, "headers" }, { "baggage", "a=b" },
                    { "X-Forwarded-For", "192.0.2.1" }, { "X-Real-IP", "192.0.2.1" },
                },
            };
            return await client.SendAsync(request, cancel);
        }
    }
}
