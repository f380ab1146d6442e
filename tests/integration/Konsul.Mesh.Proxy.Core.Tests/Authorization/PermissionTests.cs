using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Headers;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Tests.Authorization;

/// <summary>Intentions that decide about single requests, and everything that has been tried to get around such rules.</summary>
public sealed class PermissionTests
{
    private readonly CertFactory _certs = new();

    [Theory]
    [InlineData("GET /admin", false)]
    [InlineData("GET /admin/users", false)]
    [InlineData("GET /a/../admin", false)]
    [InlineData("GET /%61dmin", false)]
    [InlineData("GET /%2561dmin", true)]
    [InlineData("GET //admin", false)]
    [InlineData("GET /a//../admin", true)] // is /a/admin, and arrives as that
    [InlineData("GET /./admin/.", false)]
    [InlineData("GET /ADMIN", false)]
    [InlineData("GET /admin;x=1/users", false)]
    [InlineData("GET /%2Fadmin", false)]
    [InlineData("GET /a%2F..%2Fadmin", false)]
    [InlineData("GET /a%5C..%5Cadmin", false)]
    [InlineData("GET http://web/admin", false)]
    [InlineData("GET /admin/*", false)] // CVE-2025-46821
    [InlineData("GET /?x=/admin", true)]
    [InlineData("GET /api", true)]
    [InlineData("POST /api", false)]
    public async Task DeniedPath_InWhateverForm_IsRefused(string line, bool allowed)
    {
        await using var mesh = await StartAsync(
            Allow(path: "", deny: true, prefix: "/admin"),
            new IntentionPermission { Action = "allow", Http = new IntentionHttpMatch { PathPrefix = "/", Methods = ["GET"] } });

        Assert.Equal(allowed, await mesh.IsAllowedAsync(line, ""));
    }

    [Fact]
    public async Task DeniedPath_WrittenWithEscapes_IsRefusedInEveryForm()
    {
        await using var mesh = await StartAsync(
            Allow(path: "", deny: true, prefix: "/%7Ebob"), Allow(path: "", deny: true, prefix: "/%40team"), Allow(path: "", prefix: "/"));

        foreach (var path in new[] { "/~bob/x", "/%7Ebob/x", "/%7ebob", "//~bob", "/@team", "/%40team" })
        {
            Assert.False(await mesh.IsAllowedAsync($"GET {path}", ""), path);
        }

        Assert.True(await mesh.IsAllowedAsync("GET /~alice", ""));
    }

    [Theory]
    [InlineData("GET /public", true)]
    [InlineData("GET /public/a", false)]
    [InlineData("GET /PUBLIC", false)]
    [InlineData("GET /x/../public", true)]
    [InlineData("GET /public;x", false)]
    [InlineData("GET /public%2F", false)]
    public async Task AllowedPath_MustMatchUnderEveryInterpretation(string line, bool allowed)
    {
        await using var mesh = await StartAsync(Allow("/public"));

        Assert.Equal(allowed, await mesh.IsAllowedAsync(line, ""));
    }

    [Theory]
    [InlineData("GET /api/queues/%2F/jobs", true)]
    [InlineData("GET /api/queues/%2f/mail%2Fout", true)]
    [InlineData("GET /api/queues/prod/jobs", false)]
    [InlineData("GET /api/queues/%2F/..%2F..%2Fusers", false)]
    public async Task AllowedPrefix_WithAnEscapedSlash_TakesWhatIsBelowIt(string line, bool allowed)
    {
        await using var mesh = await StartAsync(Allow(path: "", prefix: "/api/queues/%2F/"));

        Assert.Equal(allowed, await mesh.IsAllowedAsync(line, ""));
    }

    [Theory]
    [InlineData("x-role: admin", true)]
    [InlineData("X-Role: admin", true)]
    [InlineData("x-role: user", false)]
    [InlineData("x-role: user\r\nx-role: admin", false)]
    [InlineData("x-role: admin\r\nx-role: user", false)]
    [InlineData("x-role: admin\r\nx_role: user", false)]
    [InlineData("x-other: admin", false)]
    [InlineData("x-role: admin\r\nConnection: x-role", false)]
    public async Task AllowedHeader_MustBeTheOnlyValue(string headers, bool allowed)
    {
        await using var mesh = await StartAsync(WithHeader("allow", new HeaderMatch { Name = "x-role", Exact = "admin" }));

        Assert.Equal(allowed, await mesh.IsAllowedAsync("GET /", headers + "\r\n"));
    }

    [Theory]
    [InlineData("x-from: good", true)]
    [InlineData("x-from: evil", false)]
    [InlineData("x-from: good\r\nx-from: evil", false)]
    [InlineData("x-from: good, evil", false)]
    [InlineData("x_from: evil", false)]
    public async Task DeniedHeader_IsFoundAmongOthers(string headers, bool allowed)
    {
        await using var mesh = await StartAsync(
            WithHeader("deny", new HeaderMatch { Name = "x-from", Exact = "evil" }), new IntentionPermission { Action = "allow" });

        Assert.Equal(allowed, await mesh.IsAllowedAsync("GET /", headers + "\r\n"));
    }

    /// <summary>CVE-2026-73552: non-ASCII bytes made a matcher fail open.</summary>
    [Theory]
    [InlineData("x-from: evil\u00FF")]
    [InlineData("x-from: \u0080evil")]
    public async Task DeniedHeader_BytesBeyondAscii_DoNotHideIt(string headers)
    {
        await using var mesh = await StartAsync(
            WithHeader("deny", new HeaderMatch { Name = "x-from", Regex = ".*evil.*" }), new IntentionPermission { Action = "allow" });

        Assert.False(await mesh.IsAllowedAsync("GET /", headers + "\r\n"));
    }

    [Fact]
    public async Task Change_OfPermissions_EndsTheStreamsThatAreNowDeniedAndNoOthers()
    {
        await using var app = await FakeApp.StartAsync(async c =>
        {
            await c.Response.WriteAsync("begin");
            await c.Response.Body.FlushAsync();
            await Task.Delay(Timeout.Infinite, c.RequestAborted).ContinueWith(_ => { }, TaskScheduler.Default);
        });
        await using var api = await Sidecar.ForAppAsync(_certs, "api", app.Port, ServiceProtocol.Http);
        await using var web = await Sidecar.StartAsync(_certs, "web", Sidecar.LongTimeouts with { ConnectionsPerPeer = 1 });
        using var client = Sidecar.Client(await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort)));
        using var kept = await client.GetAsync("/kept", HttpCompletionOption.ResponseHeadersRead);
        using var cut = await client.GetAsync("/cut", HttpCompletionOption.ResponseHeadersRead);
        var (keptBody, cutBody) = (await kept.Content.ReadAsStreamAsync(), await cut.Content.ReadAsStreamAsync());
        await keptBody.ReadExactlyAsync(new byte[5]);
        await cutBody.ReadExactlyAsync(new byte[5]);

        await api.MustApplyAsync(s => s with { Intentions = Policy(Allow("/kept")) });

        await Assert.ThrowsAnyAsync<Exception>(() => cutBody.ReadAsync(new byte[1]).AsTask().WaitAsync(Eventually.DefaultTimeout));
        var going = keptBody.ReadAsync(new byte[1]).AsTask();
        Assert.Equal(System.Net.HttpStatusCode.Forbidden, (await client.GetAsync("/cut")).StatusCode);
        Assert.False(going.IsCompleted);
    }

    private static IntentionPolicy Policy(params IntentionPermission[] permissions) => Sidecar.Policy(
        "api",
        IntentionAction.Deny,
        new Intention { Id = "i", SourceName = "web", DestinationName = "api", Action = IntentionAction.Deny, Permissions = [.. permissions] });

    private static IntentionPermission Allow(string path, bool deny = false, string prefix = "") =>
        new() { Action = deny ? "deny" : "allow", Http = new IntentionHttpMatch { PathExact = path, PathPrefix = prefix } };

    private static IntentionPermission WithHeader(string action, HeaderMatch header) =>
        new() { Action = action, Http = new IntentionHttpMatch { Header = [header] } };

    private async Task<Mesh> StartAsync(params IntentionPermission[] permissions)
    {
        var app = await FakeApp.SayingAsync("ok");
        var api = await Sidecar.ForAppAsync(_certs, "api", app.Port, ServiceProtocol.Http);
        await api.MustApplyAsync(s => s with { Intentions = Policy(permissions) });
        var web = await Sidecar.StartAsync(_certs, "web");
        return new Mesh(app, api, web, await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", api.InboundPort)));
    }

    private sealed record Mesh(FakeApp App, Sidecar Api, Sidecar Web, int Port) : IAsyncDisposable
    {
        public async Task<bool> IsAllowedAsync(string line, string headers)
        {
            var answer = await RawClient.RequestAsync(Port, $"{line} HTTP/1.1\r\nHost: web\r\n{headers}Content-Length: 0\r\n\r\n");
            return answer.Contains("INT", StringComparison.Ordinal) ? false : answer.Contains(" 200 ", StringComparison.Ordinal) ? true : throw new InvalidOperationException(answer);
        }

        public async ValueTask DisposeAsync()
        {
            await Web.DisposeAsync();
            await Api.DisposeAsync();
            await App.DisposeAsync();
        }
    }
}
