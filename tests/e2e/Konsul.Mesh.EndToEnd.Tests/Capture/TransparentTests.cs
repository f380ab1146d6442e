using System.Net.Http.Json;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Capture;

/// <summary>An unmodified app calls a service by name, through nftables and its sidecar. Three network namespaces act as hosts.</summary>
public sealed partial class TransparentTests
{
    private const string TrustFirstServer = "--insecure-trust-first-server";

    private const string Nobody = "65534";

    [Fact]
    public async Task Curl_PlainServiceName_GoesThroughTheMesh()
    {
        var obstacle = await NetworkNamespaces.WhyNotAsync() ?? new[] { "curl", "python3", "setpriv", "unshare" }.FirstOrDefault(t => Programs.Find(t) is null);
        Assert.SkipWhen(obstacle is not null, obstacle ?? "");
        await using var network = await NetworkNamespaces.CreateAsync(3);
        var (control, api, web) = (network.Sites[0], network.Sites[1], network.Sites[2]);
        using var folder = new TemporaryFolder();
        await File.WriteAllTextAsync(folder.File("index.html"), "this is api");
        await File.WriteAllTextAsync(folder.File("resolv.conf"), $"nameserver {control.Address}\nsearch virtual.konsul\n");
        await DoAsync(control, "ip", "address", "add", "fd00::1/64", "dev", "eth0", "nodad");
        await DoAsync(web, "ip", "address", "add", "fd00::3/64", "dev", "eth0", "nodad");
        await DoAsync(web, "ip", "route", "add", "default", "via", control.Address);

        await using var server = Server(control, folder);
        using var http = new HttpClient { BaseAddress = new Uri($"http://{control.At(8500)}") };
        await ReadyAsync(server, http);
        await ConfigureAsync(http, new { Kind = "proxy-defaults", Name = "global", Mode = "transparent", TransparentProxy = new { DialedDirectly = true, OutboundListenerPort = 15009 } });
        await using var app = api.Start("app", "python3", ["-m", "http.server", "8080", "--directory", folder.Path]);
        await using var apiSidecar = Sidecar(api, control, "api", "--protocol", "http");
        await using var webSidecar = Sidecar(web, control, "web");
        await RedirectAsync(api, control, "api");
        await RedirectAsync(web, control, "web");

        // By name, by the address of the one instance, and to what is no service, in both families.
        await Eventually.HoldsAsync("curl http://api/ answers", async () => await CurlAsync(web, folder, "http://api/") == "this is api");
        Assert.Equal("this is api", await CurlAsync(web, folder, $"http://{api.At(8080)}/"));
        Assert.NotEqual("", await CurlAsync(web, folder, $"http://{control.At(8500)}/v1/status/leader"));
        Assert.NotEqual("", await CurlAsync(web, folder, "http://[fd00::1]:8500/v1/status/leader"));

        // Callers cannot bypass api's sidecar, and a config entry can block traffic that leaves the mesh.
        using var outsider = new HttpClient();
        await Assert.ThrowsAnyAsync<HttpRequestException>(() => outsider.GetAsync($"http://{api.At(8080)}/"));
        await ConfigureAsync(http, new { Kind = "mesh", TransparentProxy = new { MeshDestinationsOnly = true } });
        await Eventually.HoldsAsync("the way out is closed", async () => await CurlAsync(web, folder, $"http://{control.At(8500)}/v1/status/leader") is "");
        Assert.Equal("", await CurlAsync(web, folder, "http://[fd00::1]:8500/v1/status/leader"));
        Assert.Equal("this is api", await CurlAsync(web, folder, "http://api/"));

        // While services move into the mesh, callers outside may still reach those that say so.
        await ConfigureAsync(http, new { Kind = "mesh", AllowEnablingPermissiveMutualTLS = true });
        await ConfigureAsync(http, new { Kind = "service-defaults", Name = "api", Protocol = "http", MutualTLSMode = "permissive" });
        await Eventually.HoldsAsync("api takes callers outside of the mesh", async () => (await outsider.GetStringAsync($"http://{api.At(8080)}/")) == "this is api");
        Assert.Equal("this is api", await CurlAsync(web, folder, "http://api/"));
    }

    /// <summary>The registration alone asks for capture here, and for a port of its own.</summary>
    [Fact]
    public async Task Rules_ThatRedirectTheProxyItself_EndInARefusalAndNotInALoop()
    {
        var obstacle = await NetworkNamespaces.WhyNotAsync() ?? new[] { "curl", "setpriv", "unshare" }.FirstOrDefault(t => Programs.Find(t) is null);
        Assert.SkipWhen(obstacle is not null, obstacle ?? "");
        await using var network = await NetworkNamespaces.CreateAsync(2);
        var (control, web) = (network.Sites[0], network.Sites[1]);
        using var folder = new TemporaryFolder();
        await File.WriteAllTextAsync(folder.File("resolv.conf"), $"nameserver {control.Address}\n");
        await using var server = Server(control, folder);
        using var http = new HttpClient { BaseAddress = new Uri($"http://{control.At(8500)}") };
        await ReadyAsync(server, http);
        var capture = new { Mode = "transparent", TransparentProxy = new { OutboundListenerPort = 15010 } };
        using var registered = await http.PutAsJsonAsync(
            "/v1/agent/service/register", new { Name = "web", Port = 8080, web.Address, Connect = new { SidecarService = new { Proxy = capture } } });
        Assert.True(registered.IsSuccessStatusCode, await registered.Content.ReadAsStringAsync());
        await using var sidecar = web.Start(
            "sidecar-web", Programs.Proxy, ["sidecar", "--sidecar-for", "web", "--server", control.At(8503), TrustFirstServer]);

        // The proxy runs as root, but the rules exempt another UID.
        await RedirectAsync(web, control, "web", "-proxy-uid", "1337", "-exclude-outbound-port", "8503");
        await Eventually.HoldsAsync("the proxy says what is wrong", async () =>
        {
            Assert.Equal("", await CurlAsync(web, folder, $"http://{control.At(8500)}/v1/status/leader"));
            return sidecar.Output.Contains("Redirect loop: the traffic redirection rules", StringComparison.Ordinal) ? null : sidecar.Output;
        });

        await DoAsync(web, Programs.Ctl, "connect", "redirect-traffic", "--remove");
        await RedirectAsync(web, control, "web");
        await Eventually.HoldsAsync("the way out is open", async () => await CurlAsync(web, folder, $"http://{control.At(8500)}/v1/status/leader") != "");
    }

    private static ProgramProcess Server(Site control, TemporaryFolder folder) => control.Start(
        "konsul-server", Programs.Server,
        ["--dev", "--data-dir", folder.File("data"), "--http-addr", "[::]:8500", "--grpc-addr", "0.0.0.0:8503", "--dns-addr", "0.0.0.0:53",
            "--insecure-no-acl"]);

    private static Task ReadyAsync(ProgramProcess server, HttpClient http) => Eventually.HoldsAsync("the server is ready", async () =>
    {
        server.ThrowIfEnded();
        return (await http.GetAsync("/health/ready")).IsSuccessStatusCode;
    });

    private static ProgramProcess Sidecar(Site site, Site control, string service, params string[] options) => site.Start(
        $"sidecar-{service}", Programs.Proxy,
        [
            "sidecar", "--service", service, "--service-id", service, "--service-port", "8080", "--service-address", site.Address,
            "--server", control.At(8503), TrustFirstServer, .. options,
        ]);

    /// <summary>The sidecars run as root here, the apps do not.</summary>
    private static Task RedirectAsync(Site site, Site control, string service) => RedirectAsync(site, control, service, "-proxy-uid", "0");

    private static Task RedirectAsync(Site site, Site control, string service, params string[] options) => Eventually.HoldsAsync($"the traffic of {service} is redirected", async () =>
    {
        await using var run = site.Start(
            "konsulctl", Programs.Ctl, ["connect", "redirect-traffic", .. options, "-proxy-id", $"{service}-sidecar-proxy", "--address", $"http://{control.At(8500)}"]);
        return await run.WaitForExitAsync() == 0 ? null : run.Output;
    });

    private static async Task ConfigureAsync(HttpClient http, object entry)
    {
        using var answer = await http.PutAsJsonAsync("/v1/config", entry);
        Assert.True(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync());
    }

    /// <summary>Runs curl as a non-root user with mesh DNS. Returns its output, or empty on failure.</summary>
    private static async Task<string> CurlAsync(Site site, TemporaryFolder folder, string url)
    {
        await using var run = site.Start(
            "curl", "unshare",
            [
                "--mount", "sh", "-c", $"mount --bind {folder.File("resolv.conf")} /etc/resolv.conf && exec setpriv --reuid {Nobody} --clear-groups curl -s -m 30 '{url}'",
            ]);
        return await run.WaitForExitAsync() == 0 ? run.Output : "";
    }

    private static async Task DoAsync(Site site, string tool, params string[] arguments)
    {
        await using var run = site.Start(tool, tool, arguments);
        Assert.True(await run.WaitForExitAsync() == 0, run.Output);
    }
}
