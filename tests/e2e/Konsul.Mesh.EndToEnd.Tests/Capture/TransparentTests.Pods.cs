using System.Net.Http.Json;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Capture;

public sealed partial class TransparentTests
{
    /// <summary>Records as konsul-controller writes them: the pod "api" has the identity prod/backend and two Service ports.</summary>
    [Fact]
    public async Task Curl_ClusterIpsAndPodAddresses_ReachTheRightPortOfThePod()
    {
        var obstacle = await NetworkNamespaces.WhyNotAsync()
            ?? new[] { "curl", "python3", "setpriv", "unshare" }.FirstOrDefault(t => Programs.Find(t) is null);
        Assert.SkipWhen(obstacle is not null, obstacle ?? "");
        await using var network = await NetworkNamespaces.CreateAsync(3);
        var (control, api, web) = (network.Sites[0], network.Sites[1], network.Sites[2]);
        using var folder = new TemporaryFolder();
        await File.WriteAllTextAsync(folder.File("resolv.conf"), "");
        await DoAsync(web, "ip", "route", "add", "default", "via", control.Address);
        await using var server = Server(control, folder);
        await using var app = api.Start("app", "python3", ["-c", PortEcho]);
        using var http = new HttpClient { BaseAddress = new Uri($"http://{control.At(8500)}") };
        using var outsider = new HttpClient();
        await ReadyAsync(server, http);
        await Eventually.HoldsAsync("the pods are registered", async () =>
        {
            await RegisterAsync("web", web, "web", "web", 0);
            return true;
        });
        await RegisterAsync("api", api, "backend", "backend", 0);
        await RegisterAsync("api", api, "backend", "api", 8080);
        await RegisterAsync("api", api, "backend", "api_admin", 9000, "critical");
        await PutAsync("/v1/internal/service-virtual-ip?ns=prod", new { ServiceName = "api", ManualVIPs = new[] { "10.96.0.5:80" } });
        await PutAsync("/v1/internal/service-virtual-ip?ns=prod", new { ServiceName = "api_admin", ManualVIPs = new[] { "10.96.0.5:81" } });
        await using var apiSidecar = StartSidecar(api, "api", "backend");
        await using var webSidecar = StartSidecar(web, "web", "web");
        foreach (var pod in new[] { api, web })
        {
            await DoAsync(pod, Programs.Ctl, "connect", "redirect-traffic", "-proxy-uid", "0", "-proxy-inbound-port", "21000");
        }

        await AnswersAsync(web, "10.96.0.5:80", "8080 mtls");
        await AnswersAsync(web, api.At(9000), "9000 mtls");
        Assert.Contains("(UH)", await CurlAsync(web, folder, "http://10.96.0.5:81/"), StringComparison.Ordinal);
        await RegisterAsync("api", api, "backend", "api_admin", 9000);
        await AnswersAsync(web, "10.96.0.5:81", "9000 mtls");

        // No record names port 7000.
        await AnswersAsync(api, api.At(7000), "7000 plain");
        Assert.Equal("", await CurlAsync(web, folder, $"http://{api.At(7000)}/"));
        await Assert.ThrowsAnyAsync<HttpRequestException>(() => outsider.GetAsync($"http://{api.At(8080)}/"));

        await RegisterAsync("api", api, "backend", "backend", 0, mode: "permissive");
        await AnswersAsync(web, api.At(7000), "7000 plain");
        await AnswersAsync(web, "10.96.0.5:80", "8080 mtls");
        await Assert.ThrowsAnyAsync<HttpRequestException>(() => outsider.GetAsync($"http://{api.At(19000)}/ready"));

        Task AnswersAsync(Site from, string authority, string text) => Eventually.HoldsAsync(
            $"{authority} answers {text}",
            async () => await CurlAsync(from, folder, $"http://{authority}/") is var got && got == text ? null : $"got \"{got}\"");

        ProgramProcess StartSidecar(Site site, string node, string identity) => site.Start(
            $"sidecar-{node}", Programs.Proxy,
            [
                "sidecar", "--sidecar-for", $"prod/{identity}", "--node", node, "--server", control.At(8503), TrustFirstServer,
                "--admin-addr", "127.0.0.1:19000",
            ]);

        Task RegisterAsync(
            string node, Site site, string identity, string name, int port, string status = "passing", string mode = "strict") =>
            PutAsync("/v1/catalog/register?ns=prod", new
            {
                Node = node,
                site.Address,
                NodeMeta = new Dictionary<string, string> { [KubernetesCatalog.NamespaceKey] = "prod" },
                Service = new
                {
                    Kind = "connect-proxy",
                    Service = $"{name}-sidecar-proxy",
                    Port = 21000,
                    Meta = new Dictionary<string, string>
                    {
                        [KubernetesCatalog.IdentityKey] = $"prod/{identity}",
                        [KubernetesCatalog.MutualTlsModeKey] = mode,
                    },
                    Proxy = new
                    {
                        DestinationServiceName = name,
                        DestinationServiceID = name,
                        LocalServiceAddress = site.Address,
                        LocalServicePort = port,
                        Mode = "transparent",
                    },
                },
                Check = new { CheckID = name, Name = "ready", ServiceID = $"{name}-sidecar-proxy", Status = status },
            });

        async Task PutAsync(string path, object body)
        {
            using var response = await http.PutAsJsonAsync(path, body);
            Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
        }
    }

    /// <summary>Answers on three ports with the port, and whether a sidecar vouched for the caller.</summary>
    private static string PortEcho => """
        import http.server, threading
        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                self.send_response(200)
                self.end_headers()
                how = "mtls" if "x-forwarded-client-cert" in self.headers else "plain"
                self.wfile.write(f"{self.server.server_address[1]} {how}".encode())
        class Server(http.server.socketserver.ThreadingTCPServer):
            daemon_threads = True
        for port in (7000, 8080, 9000):
            threading.Thread(target=Server(("", port), Handler).serve_forever).start()
        """;
}
