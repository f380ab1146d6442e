using System.Net;
using System.Text;
using Konsul.Mesh.Ca;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.EndToEnd.Tests;

/// <summary>Real gateways between the mesh and programs that know nothing of it.</summary>
public sealed class GatewayTests(SharedServer shared) : IClassFixture<SharedServer>
{
    [Fact]
    public async Task Ingress_CurlOverTls_ReachesTheServiceThatItsHostNames()
    {
        Assert.SkipUnless(Programs.Find("curl") is not null, "curl is not installed");
        await using var mesh = shared.CreateMesh();
        var port = FreePorts.Next();
        await mesh.AddSidecarAsync("api", "api", mesh.Keep(await EchoApp.StartAsync("api")).Port);
        var gateway = await mesh.AddGatewayAsync("ingress", "way-in");
        await WriteAsync(mesh, $$"""
            Kind: service-defaults
            Name: api
            Protocol: http
            ---
            Kind: ingress-gateway
            Name: way-in
            TLS: {Enabled: true}
            Listeners:
            - {Port: {{port}}, Protocol: http, Services: [{Name: api, Hosts: ["api.ingress.konsul", "shop.example.com"]}]}
            """);
        await OpenSslClient.LeafAsync(mesh, "anybody");

        await Eventually.HoldsAsync(
            "curl trusts the certificate and is answered", async () => await CurlAsync(mesh, $"https://shop.example.com:{port}/") is ("api", _) ? null : gateway.Process.Output);

        Assert.Contains("/svc/way-in", (await CurlAsync(mesh, $"https://api.ingress.konsul:{port}/headers")).Text, StringComparison.Ordinal);
        Assert.Equal("421", (await CurlAsync(mesh, $"https://localhost:{port}/", "-k", "-H", "Host: api.ingress.konsul")).Status);
        Assert.Equal("404", (await CurlAsync(mesh, $"https://127.0.0.1:{port}/", "-k")).Status);
        Assert.Contains("way-in", (await Ctl.RunAsync(mesh, "proxy", "status")).Output, StringComparison.Ordinal);

        await mesh.Server.SetIntentionAsync("way-in", "api", "deny");
        await Eventually.HoldsAsync("the service's intentions see the gateway", async () => (await CurlAsync(mesh, $"https://shop.example.com:{port}/")).Status == "403");

        Assert.Equal(0, await gateway.StopAsync());
        Assert.Equal("[]", await mesh.Server.Http.GetStringAsync("/v1/catalog/service/way-in"));
    }

    [Fact]
    public async Task Terminating_ServiceOutside_IsReachedOverTlsOnlyWithTheRightCertificate()
    {
        using var authority = new CertFactory();
        await using var mesh = shared.CreateMesh();
        var (roots, good, bad) = (Path.Combine(mesh.Folder, "outside.pem"), FreePorts.Next(), FreePorts.Next());
        await File.WriteAllTextAsync(roots, authority.Root.ExportCertificatePem());
        foreach (var (service, certified) in new[] { ("billing", "localhost"), ("impostor", "billing.example.com") })
        {
            var leaf = authority.Leaf(authority.Id("any"), LeafPolicy.Default with { DnsNames = [certified] });
            var app = mesh.Keep(await FakeApp.StartAsync(c => c.Response.WriteAsync($"{service} for {c.Request.Host}"), certificate: leaf));
            await mesh.Server.PutAsync("/v1/catalog/register", new { Node = "outside", Address = "localhost", Service = new { Service = service, app.Port } });
        }

        await WriteAsync(mesh, $$"""
            Kind: terminating-gateway
            Name: way-out
            Services: [{Name: billing, CAFile: {{roots}}}, {Name: impostor, CAFile: {{roots}}}]
            """);
        await mesh.AddGatewayAsync("terminating", "way-out");
        await mesh.AddSidecarAsync("web", "web", mesh.Keep(await FakeApp.SayingAsync("web")).Port, "--upstream", $"billing:{good}", "--upstream", $"impostor:{bad}");

        using var http = new HttpClient();
        await Eventually.HoldsAsync("the service outside answers", async () =>
        {
            using var answer = await http.GetAsync($"http://127.0.0.1:{good}/");
            var text = await answer.Content.ReadAsStringAsync();
            return text.StartsWith("billing for localhost", StringComparison.Ordinal) ? null : text;
        });
        await Eventually.HoldsAsync("the impostor is refused for its certificate", async () =>
        {
            using var refused = await http.GetAsync($"http://127.0.0.1:{bad}/");
            Assert.Equal(HttpStatusCode.ServiceUnavailable, refused.StatusCode);
            var text = await refused.Content.ReadAsStringAsync();
            return text.Contains("server certificate is not valid for localhost", StringComparison.Ordinal) ? null : text;
        });

        await mesh.Server.SetIntentionAsync("web", "billing", "deny");
        await Eventually.HoldsAsync("its intentions count", async () => (await http.GetAsync($"http://127.0.0.1:{good}/")).StatusCode == HttpStatusCode.Forbidden);
    }

    [Fact]
    public async Task Ingress_ListenerRequiresTokens_ServesCallersWithOne()
    {
        using var jwt = new TestJwt();
        await using var mesh = shared.CreateMesh();
        var port = FreePorts.Next();
        await mesh.AddSidecarAsync("orders", "orders", mesh.Keep(await EchoApp.StartAsync("orders")).Port);
        await mesh.AddGatewayAsync("ingress", "jwt-in");
        await WriteAsync(mesh, $$"""
            Kind: service-defaults
            Name: orders
            Protocol: http
            ---
            Kind: jwt-provider
            Name: idp
            Audiences: ['*']
            JSONWebKeySet: {Local: {JWKS: {{Convert.ToBase64String(Encoding.UTF8.GetBytes(jwt.KeySet))}} } }
            ---
            Kind: ingress-gateway
            Name: jwt-in
            Listeners:
            - {Port: {{port}}, Protocol: http, JWT: {Providers: [{Name: idp}]}, Services: [{Name: orders, Hosts: ["*"]}]}
            """);

        await Eventually.HoldsAsync(
            "who brings none is refused",
            async () => (await CurlAsync(mesh, $"http://orders:{port}/")).Status == "401");
        var (text, status) = await CurlAsync(
            mesh, $"http://orders:{port}/", "-H", $"Authorization: Bearer {jwt.Sign("ES256", """{"exp":99999999999}""")}");

        Assert.Equal(("orders", "200"), (text, status));
    }

    [Fact]
    public async Task Gateways_RestartedHot_NoRequestFails()
    {
        await using var mesh = shared.CreateMesh();
        var (wayIn, wayOut) = (FreePorts.Next(), FreePorts.Next());
        await mesh.AddSidecarAsync("stock", "stock", mesh.Keep(await EchoApp.StartAsync("stock")).Port);
        var outside = mesh.Keep(await FakeApp.SayingAsync("ledger"));
        await mesh.Server.PutAsync(
            "/v1/catalog/register", new { Node = "ledger", Address = "127.0.0.1", Service = new { Service = "ledger", outside.Port } });
        await WriteAsync(mesh, $$"""
            Kind: service-defaults
            Name: stock
            Protocol: http
            ---
            Kind: service-defaults
            Name: ledger
            Protocol: http
            ---
            Kind: ingress-gateway
            Name: hot-in
            Listeners: [{Port: {{wayIn}}, Protocol: http, Services: [{Name: stock, Hosts: ["*"]}]}]
            ---
            Kind: terminating-gateway
            Name: hot-out
            Services: [{Name: ledger}]
            """);
        var gateways = new Dictionary<string, SidecarProcess> { ["ingress"] = await StartAsync("ingress"), ["terminating"] = await StartAsync("terminating") };
        await mesh.AddSidecarAsync("cart", "cart", mesh.Keep(await FakeApp.SayingAsync("cart")).Port, "--upstream", $"ledger:{wayOut}");
        using var caller = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{wayIn}") };
        using var cart = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{wayOut}") };
        foreach (var client in new[] { caller, cart })
        {
            await Eventually.HoldsAsync("both ways are open", async () => (await client.GetAsync("/")).IsSuccessStatusCode);
        }

        var (inward, outward) = (new Load(caller), new Load(cart));
        await using (inward)
        await using (outward)
        {
            foreach (var (kind, older) in gateways)
            {
                await StartAsync(kind);
                Assert.Equal(0, await older.Process.WaitForExitAsync());
                var goal = (inward.Total + 200, outward.Total + 200);
                await Eventually.HoldsAsync("requests go on", () => Task.FromResult(inward.Total > goal.Item1 && outward.Total > goal.Item2));
            }
        }

        Assert.Empty(inward.Failures.Concat(outward.Failures));

        Task<SidecarProcess> StartAsync(string kind) => mesh.AddGatewayAsync(
            kind, kind == "ingress" ? "hot-in" : "hot-out", "--hot-restart", Path.Combine(mesh.Folder, $"{kind}.sock"));
    }

    private static async Task WriteAsync(MeshHarness mesh, string entry)
    {
        var file = Path.Combine(mesh.Folder, "entry.yaml");
        await File.WriteAllTextAsync(file, entry);
        var (code, output) = await Ctl.RunAsync(mesh, "config", "write", file);
        Assert.True(code == 0, output);
    }

    /// <summary>Every host is this machine; only the mesh's own root is trusted.</summary>
    private static async Task<(string Text, string Status)> CurlAsync(MeshHarness mesh, string address, params string[] options)
    {
        var port = new Uri(address).Port;
        await using var curl = ProgramProcess.Start(
            "curl", Programs.Find("curl")!,
            ["-s", "-m", "60", "--cacert", Path.Combine(mesh.Folder, "root.crt"), "--connect-to", $"::127.0.0.1:{port}", "-w", "\n%{http_code}", .. options, address]);
        await curl.WaitForExitAsync();
        var end = curl.Output.TrimEnd().LastIndexOf('\n');
        return (curl.Output[..Math.Max(end, 0)].Trim(), curl.Output[(end + 1)..].Trim());
    }
}
