using System.Net;
using System.Text.Json.Nodes;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.TestKit;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Tests.Control;

public sealed class LoginTests : IAsyncLifetime
{
    private readonly CertFactory _certificates = new();
    private readonly TemporaryFolder _folder = new();
    private readonly TaskCompletionSource _podRegistered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private FakeServer _server = null!;
    private volatile int _loginStatus = 200;
    private volatile bool _firstTokenExpires;
    private int _logins;

    public async ValueTask InitializeAsync()
    {
        _server = await FakeServer.StartAsync(_certificates);
        _server.Resources = _server.WebResources(FreePorts.Next(), FreePorts.Next(), FreePorts.Next());
        _server.OnRequest = RespondAsync;
        Write("bearer", "jwt-1\n");
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        _certificates.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task Pod_LogsInWaitsForItsRecordAndLogsOutAtExit()
    {
        await using var proxy = await LoginAsync("--sidecar-for", "prod/web", "--pod", "prod/web-0", "--health-addr", "127.0.0.1:0");
        var waiting = RunningProxy.RunAsync("wait", "--health-addr", $"127.0.0.1:{proxy.Port("health")}");
        await _server.RequestAsync("GET /v1/catalog/node-services/web-0.prod?wait=10s&index=7&ns=prod", r => r.Token == "token-1");
        Assert.False(waiting.IsCompleted);
        Assert.DoesNotContain(_server.Requests, r => r.Line.StartsWith("SIGN", StringComparison.Ordinal));

        _podRegistered.SetResult();

        Assert.Equal(0, (await waiting).Exit);
        Assert.Equal("""{"AuthMethod":"k8s","BearerToken":"jwt-1"}""", (await _server.RequestAsync("POST /v1/acl/login")).Body);
        Assert.Equal("token-1", (await _server.RequestAsync("STREAM web-0.prod/prod/web-sidecar-proxy")).Token);
        using var relayed = await proxy.AgentAsync(HttpMethod.Get, "/v1/kv/a");
        Assert.Equal("", (await _server.RequestAsync("GET /v1/kv/a")).Token);
        Assert.Equal(0, await proxy.StopAsync());
        Assert.Contains(new FakeRequest("POST /v1/acl/logout", "", "token-1"), _server.Requests);
    }

    [Fact]
    public async Task Token_BeforeItExpires_IsReplacedOnTheStreamAndInTheRegistration()
    {
        _firstTokenExpires = true;
        await using var proxy = await LoginAsync(
            "--service", "prod/web", "--service-port", "1", "--service-id", "w", "--upstream", "default/db:7001");

        await _server.RequestAsync("STREAM node-7/prod/w-sidecar-proxy", r => r.Token == "token-2");
        await _server.RequestAsync("PUT /v1/agent/check/update/konsul-app%3Aw?ns=prod", r => r.Token == "token-2");

        var service = (await _server.RequestAsync("PUT /v1/agent/service/register?replace-existing-checks=true&ns=prod")).Json();
        var upstream = service["Connect"]!["SidecarService"]!["Proxy"]!["Upstreams"]![0]!;
        Assert.Equal("web default/db", $"{service["Name"]} {upstream["DestinationNamespace"]}/{upstream["DestinationName"]}");
    }

    [Fact]
    public async Task Token_Rejected_IsReplacedUsingTheRotatedBearerToken()
    {
        _server.DeniedToken = "token-1";
        await using var proxy = await LoginAsync("--sidecar-for", "web");

        await proxy.ReadyAsync();

        await _server.RequestAsync("STREAM", r => r.Token == "token-2");
        Assert.Equal("jwt-2", (string?)_server.Requests.Last(r => r.Line == "POST /v1/acl/login").Json()["BearerToken"]);
    }

    [Fact]
    public async Task Login_Refused_IsReportedAndAnOutageIsRiddenOutFromTheCache()
    {
        string[] options = ["--sidecar-for", "web", "--cache-dir", _folder.File("cache")];
        _loginStatus = 403;
        await using (var first = await LoginAsync(options))
        {
            await Eventually.HoldsAsync("the reason in /ready", async () =>
                (await (await first.AdminAsync("/ready")).Content.ReadAsStringAsync()).Contains("403 no rule", StringComparison.Ordinal));
            await Eventually.TrueAsync(() => first.Log.Contains("k8s failed: 403 no rule", StringComparison.Ordinal), () => first.Log);
            _loginStatus = 200;
            await first.ReadyAsync();
        }

        _loginStatus = 503;
        await using var second = await LoginAsync(options);
        await Eventually.TrueAsync(() => second.Log.Contains("k8s failed: 503", StringComparison.Ordinal), () => second.Log);
        await second.ReadyAsync();
    }

    [Fact]
    public async Task HotRestart_HandsOverTheHealthPortWithoutLoggingOut()
    {
        string[] options = ["--sidecar-for", "web", "--health-addr", "127.0.0.1:0", "--hot-restart", _folder.File("sock")];
        await using var first = await LoginAsync(options);
        await first.ReadyAsync();

        await using var second = await LoginAsync(options);

        Assert.Equal(0, await first.Exit.WaitAsync(Eventually.DefaultTimeout));
        Assert.Equal(0, (await RunningProxy.RunAsync("wait", "--health-addr", $"127.0.0.1:{first.Port("health")}")).Exit);
        Assert.DoesNotContain(_server.Requests, r => r.Line == "POST /v1/acl/logout");
    }

    [Fact]
    public async Task TokenFileAndCaCert_Changed_AreReread()
    {
        using var retired = _certificates.Impostor();
        Write("ca.crt", RootsFile.ToPem(retired.Bundle));
        Write("token", "\uFEFFold\r\n");
        await using var proxy = await RunningProxy.StartAsync(
            "--server", _server.Address, "--sidecar-for", "web", "--token-file", _folder.File("token"),
            "--ca-cert", _folder.File("ca.crt"));
        await Eventually.TrueAsync(() => proxy.Log.Contains("Rejected the server certificate", StringComparison.Ordinal), () => proxy.Log);

        Write("ca.crt", RootsFile.ToPem(_certificates.Bundle));
        await _server.RequestAsync("STREAM", r => r.Token == "old");
        Write("token", "new");

        await _server.RequestAsync("STREAM", r => r.Token == "new");
    }

    [Theory]
    [InlineData(" \n", "the file is empty")]
    [InlineData("SecretID: abc", "must contain one token")]
    public async Task TokenFile_WithoutAToken_ExitsWith65(string content, string reason)
    {
        Write("token", content);

        var (exit, error) = await RunningProxy.RunAsync(
            "sidecar", "--server", _server.Address, "--sidecar-for", "web", "--token-file", _folder.File("token"));

        Assert.Equal(65, exit);
        Assert.Contains(reason, error, StringComparison.Ordinal);
    }

    private Task<RunningProxy> LoginAsync(params string[] arguments) => RunningProxy.StartAsync(
        ["--server", _server.Address, "--login-method", "k8s", "--login-bearer-token-file", _folder.File("bearer"), .. arguments]);

    private void Write(string name, string text)
    {
        File.WriteAllText(_folder.File("new"), text);
        File.Move(_folder.File("new"), _folder.File(name), overwrite: true);
    }

    private async Task<bool> RespondAsync(HttpContext http, FakeRequest request)
    {
        if (request.Line.StartsWith("GET /v1/catalog/node-services/", StringComparison.Ordinal))
        {
            var isBlocking = http.Request.Query["index"] == "7";
            if (isBlocking)
                await _podRegistered.Task.WaitAsync(http.RequestAborted);
            http.Response.Headers["X-Consul-Index"] = "7";
            await http.Response.WriteAsync(isBlocking ? """{"Services":[{"ID":"web-sidecar-proxy"}]}""" : "null");
            return true;
        }

        if (request.Line != "POST /v1/acl/login")
            return false;
        if ((http.Response.StatusCode = _loginStatus) != (int)HttpStatusCode.OK)
        {
            await http.Response.WriteAsync("no rule");
            return true;
        }

        var login = Interlocked.Increment(ref _logins);
        Write("bearer", $"jwt-{login + 1}");
        await http.Response.WriteAsync(new JsonObject
        {
            ["SecretID"] = $"token-{login}",
            ["CreateTime"] = "2001-01-01T00:00:00.123456789Z",
            ["ExpirationTime"] = login == 1 && _firstTokenExpires ? "2001-01-01T00:00:01Z" : "2001-01-01T01:00:00Z",
        }.ToJsonString());
        return true;
    }
}
