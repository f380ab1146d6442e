using System.Net;
using System.Text.Json;
using System.Text.RegularExpressions;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Extensions;

namespace Konsul.Mesh.EndToEnd.Tests.Clients;

/// <summary>The guide's configuration of oauth2-proxy, behind the config entries that the guide's resources become.</summary>
public sealed class BrowserLoginTests
{
    private const string User = "user@example.com";
    private const string EmailHeader = "X-Auth-Request-Email";

    [Fact]
    public async Task Browser_ReachesTheAppOnlyWhileItIsLoggedIn()
    {
        var program = Programs.FindInstalled("oauth2-proxy");
        Assert.SkipWhen(program is null, "oauth2-proxy is not installed");
        using var jwt = new TestJwt();
        await using var mesh = await MeshHarness.StartAsync();
        var (sitePort, loginPort) = (FreePorts.Next(), FreePorts.Next());
        var site = $"http://127.0.0.1:{sitePort}";
        var logins = 0;
        var provider = mesh.Keep(await FakeApp.StartAsync(context => ActAsProviderAsync(context, jwt, () => logins++)));
        var app = mesh.Keep(await FakeApp.StartAsync(context =>
            context.Response.WriteAsync($"{context.Request.GetEncodedPathAndQuery()} for {context.Request.Headers[EmailHeader]}")));
        StartLoginProxy(mesh, program, $"http://127.0.0.1:{provider.Port}", site, loginPort);
        await mesh.AddSidecarAsync("web", "web", app.Port);
        await mesh.AddSidecarAsync("login", "login", loginPort);
        await WriteEntriesAsync(mesh, sitePort);
        await mesh.AddGatewayAsync("ingress", "edge");
        using var stranger = new HttpClient(new SocketsHttpHandler { AllowAutoRedirect = false, UseCookies = false });
        using var browser = new HttpClient(new SocketsHttpHandler { CookieContainer = new() });
        browser.DefaultRequestHeaders.Add(EmailHeader, "forged@example.com");
        await Eventually.HoldsAsync("a stranger is sent to log in", async () => await StatusAsync(stranger, site) == HttpStatusCode.Found);

        // oauth2-proxy responds to some paths with 200 without a login, which as a check would allow them.
        foreach (var path in (string[])["/ping", "/ready", "/oauth2%2Fping"])
            Assert.NotEqual(HttpStatusCode.OK, await StatusAsync(stranger, site + path));
        Assert.Equal($"/cart?item=1 for {User}", await browser.GetStringAsync($"{site}/cart?item=1"));
        Assert.Equal(($"/again for {User}", 1), (await browser.GetStringAsync($"{site}/again"), logins));

        await StatusAsync(browser, $"{site}/oauth2/sign_out");
        Assert.Equal(2, logins);
    }

    private static async Task<HttpStatusCode> StatusAsync(HttpClient client, string address)
    {
        using var response = await client.GetAsync(address);
        return response.StatusCode;
    }

    /// <summary>An OpenID provider at which the user is logged in already.</summary>
    private static Task ActAsProviderAsync(HttpContext context, TestJwt jwt, Action loggedIn)
    {
        var (request, response) = (context.Request, context.Response);
        var issuer = $"http://{request.Host}";
        switch (request.Path)
        {
            case "/authorize":
                loggedIn();
                response.Redirect($"{request.Query["redirect_uri"]}?code=c&state={Uri.EscapeDataString(request.Query["state"]!)}");
                return Task.CompletedTask;
            case "/token":
                var claims = JsonSerializer.Serialize(new { iss = issuer, aud = "shop", sub = "1", email = User, exp = 99_999_999_999 });
                return response.WriteAsJsonAsync(new { access_token = "a", token_type = "Bearer", id_token = jwt.Sign("ES256", claims) });
            case "/keys":
                return response.WriteAsync(jwt.KeySet);
            default:
                return response.WriteAsJsonAsync(new
                {
                    issuer,
                    authorization_endpoint = $"{issuer}/authorize",
                    token_endpoint = $"{issuer}/token",
                    jwks_uri = $"{issuer}/keys",
                    id_token_signing_alg_values_supported = (string[])["ES256"],
                });
        }
    }

    private static void StartLoginProxy(MeshHarness mesh, string program, string issuer, string site, int port)
    {
        var guide = File.ReadAllText(Path.Combine(Programs.Root, "docs", "guides", "ingress-nginx.md"));
        var config = Regex.Match(guide, "```toml\n(.*?)```", RegexOptions.Singleline).Groups[1].Value
            .Replace("https://login.example.com", issuer)
            .Replace("https://shop.example.com", site)
            .Replace("0.0.0.0:4180", $"127.0.0.1:{port}");
        File.WriteAllText(Path.Combine(mesh.Folder, "oauth2-proxy.cfg"), config);
        var secrets = new Dictionary<string, string>
        {
            ["OAUTH2_PROXY_CLIENT_SECRET"] = "secret",
            ["OAUTH2_PROXY_COOKIE_SECRET"] = new('c', 32),
        };
        string[] arguments = ["--config=oauth2-proxy.cfg", "--cookie-secure=false"];
        mesh.Keep(ProgramProcess.Start("oauth2-proxy", program, arguments, secrets, mesh.Folder));
    }

    private static async Task WriteEntriesAsync(MeshHarness mesh, int port)
    {
        var file = Path.Combine(mesh.Folder, "edge.yaml");
        await File.WriteAllTextAsync(file, $$"""
            Kind: attached-listeners
            Name: edge
            Parent: {Service: edge, Datacenter: dc1}
            Listeners: [{Name: http, Port: {{port}} }]
            ---
            Kind: attached-route
            Name: shop
            Parent: {Service: edge, Datacenter: dc1}
            Listeners: [http]
            Rules:
            - Precedence: 1
              Route: {Match: {HTTP: {PathPrefix: /oauth2/} } }
              Splits: [{Service: login, Weight: 100}]
            - Splits: [{Service: web, Weight: 100}]
              Edge:
                Authorizer: {Service: login, AllowedHeaders: [Cookie, Accept], AllowedResponseHeaders: [{{EmailHeader}}], Timeout: 1m}
            """);
        var (code, output) = await Ctl.RunAsync(mesh, "config", "write", file);
        Assert.True(code == 0, output);
    }
}
