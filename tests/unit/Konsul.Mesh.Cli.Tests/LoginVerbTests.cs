using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Cli.Tests;

/// <summary><c>login</c>, <c>logout</c> and the saved token. The UI's browser tests run them against a real provider.</summary>
public sealed class LoginVerbTests : IAsyncLifetime
{
    private const string Callback = "POST /v1/acl/oidc/callback";
    private const string DeviceAuth = "POST /v1/acl/oidc/device-auth";
    private const string Poll = "POST /v1/acl/oidc/device-token";
    private const string Token = """{"AccessorID":"a1","SecretID":"s3cret","Username":"alice","ExpirationTime":"2030-01-01T01:00:00Z"}""";

    private static readonly HttpClient Browser = new(new SocketsHttpHandler { UseProxy = false });

    private readonly FakeServer _server = new();
    private readonly TemporaryFolder _home = new();
    private readonly ManualTimeProvider _time = new();
    private readonly Dictionary<string, string> _variables = [];

    private string Folder => _home.File(".local/state/konsul/tokens");

    public async ValueTask InitializeAsync()
    {
        await _server.InitializeAsync();
        _variables["HOME"] = _home.File("");
        _server.On("GET /v1/internal/ui/oidc-auth-methods", """[{"Name":"sso"}]""")
            .On("POST /v1/acl/oidc/auth-url", """{"AuthURL":"https://sso.invalid/auth?state=s1&x=$(id)"}""")
            .On(DeviceAuth, """{"State":"d1","UserCode":"AB-CD","VerificationURI":"https://sso.invalid/device","IntervalSeconds":5}""")
            .On(Callback, Token).On(Poll, Token).On("POST /v1/acl/logout", "true");
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        _home.Dispose();
    }

    [Fact]
    public async Task Login_InABrowser_SavesAPrivateFileAndNeverShowsTheToken()
    {
        var login = RunAsync("login", "-o", "json");
        var redirect = await RedirectUriAsync();
        using var idle = new TcpClient("127.0.0.1", new Uri(redirect).Port);

        Assert.Equal(HttpStatusCode.NotFound, (await VisitAsync($"{redirect}?state=other&error=access_denied")).Status);
        var page = await VisitAsync($"{redirect}?code=c%2B1&state=s1&iss=https%3A%2F%2Fsso.invalid");
        var run = await login;

        Assert.Equal((0, "konsulctl is logged in as alice. You can close this page.\n"), (run.Code, page.Text));
        Assert.Contains("https://sso.invalid/auth?state=s1", run.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("s3cret", run.Out + run.Error, StringComparison.Ordinal);
        var (start, finish) = (Body(1), Body(2));
        Assert.Equal("sso s1 c+1 https://sso.invalid", $"{finish["AuthMethod"]} {finish["State"]} {finish["Code"]} {finish["Iss"]}");
        Assert.Equal((64, $"{start["ClientNonce"]}"), ($"{finish["ClientNonce"]}".Length, $"{finish["ClientNonce"]}"));

        var file = Assert.Single(Directory.GetFiles(Folder));
        Assert.Equal((file, "s3cret\n"), ($"{JsonNode.Parse(run.Out)!["TokenFile"]}", await File.ReadAllTextAsync(file)));
        if (!OperatingSystem.IsWindows())
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
    }

    [Fact]
    public async Task Login_StartsTheChosenBrowser_WithTheAddressAsOneArgument()
    {
        var (script, opened) = (_home.File("my browser"), _home.File("opened"));
        await File.WriteAllTextAsync(script, $"#!/bin/sh\nprintf '%s' \"$#:$1\" > {opened}.new && mv {opened}.new {opened}\n");
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(script, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        _variables["BROWSER"] = script;

        var login = RunAsync("login");
        await Eventually.TrueAsync(() => File.Exists(opened), () => "the browser was not started");
        await VisitAsync($"{await RedirectUriAsync()}?code=c&state=s1");

        Assert.Equal((0, "1:https://sso.invalid/auth?state=s1&x=$(id)"), ((await login).Code, await File.ReadAllTextAsync(opened)));
    }

    [Theory]
    [InlineData(false, "Log in in your browser.")]
    [InlineData(true, "To log in, open this address:")]
    public async Task Login_ListensOnTheChosenPort_AndOpensABrowserUnlessToldNotTo(bool noBrowser, string prompt)
    {
        _variables["BROWSER"] = "true";
        var port = FreePorts.Next();
        string[] options = noBrowser ? ["--no-browser"] : [];

        var login = RunAsync(["login", "--callback-port", $"{port}", .. options]);
        var redirect = await RedirectUriAsync();
        await VisitAsync($"{redirect}?code=c&state=s1");

        var run = await login;
        Assert.Equal((0, $"http://localhost:{port}/oidc/callback"), (run.Code, redirect));
        Assert.StartsWith(prompt, run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Login_ProviderRefuses_ShowsItsWordsAsText()
    {
        var login = RunAsync("login");

        var page = await VisitAsync($"{await RedirectUriAsync()}?state=s1&error=access_denied&error_description=%3Cb%3Eno%1B");

        var run = await login;
        Assert.Equal((77, HttpStatusCode.Forbidden, "text/plain"), (run.Code, page.Status, page.Type));
        Assert.Contains("the provider refused the login (access_denied: <b>no", run.Error, StringComparison.Ordinal);
        Assert.DoesNotContain('\u001b', run.Error);
        Assert.Empty(Directory.GetFiles(Folder));
    }

    [Fact]
    public async Task Login_NoLeaderAtTheCallback_IsRepeated()
    {
        Fail(Callback, 500, "no-leader");
        var login = RunAsync("login");
        var page = VisitAsync($"{await RedirectUriAsync()}?code=c&state=s1");
        await Eventually.TrueAsync(() => _server.Requests.Contains(Callback), () => "no callback");
        _server.On(Callback, Token);

        Assert.Equal((0, HttpStatusCode.OK), ((await WhileTimePassesAsync(login)).Code, (await page).Status));
    }

    [Fact]
    public async Task Login_NobodyComes_EndsWithAdvice()
    {
        var login = RunAsync("login");
        await RedirectUriAsync();

        await _time.AdvanceUntilAsync("the login ends", TimeSpan.FromMinutes(1), () => login.IsCompleted);

        Assert.Equal(124, (await login).Code);
        Assert.Contains("use --flow device", (await login).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Login_OverSsh_PollsInTheDeviceFlowAndSlowsDown()
    {
        _variables["SSH_CONNECTION"] = "a";
        _server.On(Poll, """{"Status":"slow_down"}""", 202);
        var started = _time.GetUtcNow();

        var login = RunAsync("login", "--quiet");
        await _time.AdvanceUntilAsync("two polls", TimeSpan.FromSeconds(1), () => _server.Requests.Count(request => request == Poll) == 2);
        var elapsed = _time.GetUtcNow() - started;
        _server.On(Poll, Token);
        var run = await WhileTimePassesAsync(login);

        Assert.True(elapsed >= TimeSpan.FromSeconds(5 + 10), $"{elapsed}");
        Assert.Equal((0, "To log in, open https://sso.invalid/device on any device, and enter the code AB-CD\n"), (run.Code, run.Error));
    }

    [Fact]
    public async Task Login_OverSshWithoutTheDeviceFlow_ExplainsThePortForward()
    {
        _variables["SSH_TTY"] = "/dev/pts/0";
        Fail(DeviceAuth, 400, "bad-request");

        var login = RunAsync("login");
        await VisitAsync($"{await RedirectUriAsync()}?code=c&state=s1");

        Assert.Equal(0, (await login).Code);
        Assert.Contains("ssh -L ", (await login).Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("GET /v1/internal/ui/oidc-auth-methods", "[]", 200, "no auth method of type oidc")]
    [InlineData("GET /v1/internal/ui/oidc-auth-methods", """[{"Name":"a"},{"Name":"b"}]""", 200, "--method: a, b")]
    [InlineData("GET /v1/internal/ui/oidc-auth-methods", "", 404, "upgrade it")]
    [InlineData("POST /v1/acl/oidc/auth-url", """{"AuthURL":"file:///etc/passwd"}""", 200, "not an http or https URL")]
    public async Task Login_CannotStart_SaysWhy(string request, string body, int status, string cause)
    {
        _server.On(request, body, status);

        Assert.Contains(cause, (await RunAsync("login")).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Login_TokenCouldNotBeSaved_FailsBeforeAnyRequest()
    {
        await File.WriteAllTextAsync(_home.File(".local"), "");

        var run = await RunAsync("login");

        Assert.Equal((65, 0), (run.Code, _server.Requests.Count));
    }

    [Fact]
    public async Task SavedToken_GoesOnlyToItsServer_AndYieldsToAGivenOne()
    {
        await using var other = new FakeServer();
        await other.InitializeAsync();
        await LogInAsync();

        await RunAsync("acl", "token", "list");
        Assert.Equal("s3cret", _server.LastToken);
        await RunAsync("acl", "token", "list", "--datacenter", "dc2");
        Assert.Equal("s3cret", _server.LastToken);
        await RunAsync("acl", "token", "list", "--token", "given");
        Assert.Equal("given", _server.LastToken);

        foreach (var addresses in new[] { other.Address, $"{other.Address},{_server.Address}" })
        {
            var run = await CliRun.OfAsync(["acl", "token", "list", "--address", addresses], _variables);
            Assert.Equal("", other.LastToken);
            Assert.Equal(addresses != other.Address, run.Error.Contains($"it is not for {other.Address}", StringComparison.Ordinal));
        }
    }

    [Fact]
    public async Task SavedToken_ExpiredOrDamaged_SaysToLogInAgain()
    {
        await LogInAsync();
        Fail("GET /v1/acl/tokens", 403, "unknown-token");
        Fail("GET /v1/acl/token/self", 403, "unknown-token");

        var expired = await RunAsync("acl", "token", "list");
        await File.WriteAllTextAsync(Directory.GetFiles(Folder)[0], "");
        var damaged = await RunAsync("acl", "token", "list");

        Assert.Equal((77, 65), (expired.Code, damaged.Code));
        Assert.All([expired, damaged], run => Assert.EndsWith("run `konsulctl login`\n", run.Error, StringComparison.Ordinal));
        await LogInAsync();
    }

    [Fact]
    public async Task SavedToken_UnknownOnlyInAnotherDatacenter_SaysToLogInThere()
    {
        await LogInAsync();
        Fail("GET /v1/acl/tokens?dc=dc2", 403, "unknown-token");
        _server.On("GET /v1/acl/token/self", "{}");

        var run = await RunAsync("acl", "token", "list", "--datacenter", "dc2");

        Assert.Equal(77, run.Code);
        Assert.Contains("not valid in the datacenter that handles this request", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Login_Again_RevokesThePreviousToken_AndAWaitingReadGoesOnWithTheNewOne()
    {
        await LogInAsync();
        var revoked = new TaskCompletionSource();
        _server.On("GET /v1/acl/tokens", async context =>
        {
            await revoked.Task;
            var isCurrent = context.Request.Headers["X-Consul-Token"] == "newer";
            context.Response.StatusCode = isCurrent ? 200 : 403;
            await context.Response.WriteAsync(isCurrent ? "[]" : "ACL not found");
        });
        var reading = RunAsync("acl", "token", "list");
        await Eventually.TrueAsync(() => _server.Requests.Contains("GET /v1/acl/tokens"), () => "the read did not start");
        _server.On(Poll, """{"SecretID":"newer"}""");

        await LogInAsync();
        Assert.Equal(("POST /v1/acl/logout", "s3cret"), (_server.Requests[^1], _server.LastToken));
        revoked.SetResult();

        Assert.Equal((0, "newer"), ((await reading).Code, _server.LastToken));
    }

    [Fact]
    public async Task Logout_EndsEveryLoginAtTheAddresses_EachWhereItWasIssued()
    {
        await using var other = new FakeServer();
        await other.InitializeAsync();
        other.On(DeviceAuth, "{}").On(Poll, """{"SecretID":"elsewhere"}""").On("POST /v1/acl/logout", "true");
        _server.On($"{DeviceAuth}?dc=dc2", "{}").On($"{Poll}?dc=dc2", """{"SecretID":"in-dc2"}""").On("POST /v1/acl/logout?dc=dc2", "true");
        string[] login = ["login", "--method", "sso", "--flow", "device"];
        await LogInAsync();
        await WhileTimePassesAsync(RunAsync([.. login, "--datacenter", "dc2"]));
        await WhileTimePassesAsync(CliRun.OfAsync([.. login, "--timeout", "24h", "--address", other.Address], _variables, time: _time));
        Assert.Equal(3, Directory.GetFiles(Folder).Length);

        var run = await CliRun.OfAsync(["logout", "--address", $"{_server.Address},{other.Address}"], _variables);

        Assert.Equal((0, "elsewhere"), (run.Code, other.LastToken));
        Assert.Equal(["POST /v1/acl/logout", "POST /v1/acl/logout?dc=dc2"], _server.Requests.TakeLast(2).Order(StringComparer.Ordinal));
        Assert.Empty(Directory.GetFiles(Folder));
    }

    [Theory]
    [InlineData(200, "", 0)]
    [InlineData(403, "unknown-token", 0)]
    [InlineData(500, "no-leader", 1)]
    public async Task Logout_RemovesTheFile_AndRevokesNoOtherToken(int status, string code, int exit)
    {
        await LogInAsync();
        _variables["KONSUL_TOKEN"] = "given";
        Fail("POST /v1/acl/logout", status, code);

        var run = await RunAsync("logout");

        Assert.Equal((exit, "POST /v1/acl/logout", "s3cret"), (run.Code, _server.Requests[^1], _server.LastToken));
        Assert.Empty(Directory.GetFiles(Folder));
        Assert.StartsWith("You are not logged in", (await RunAsync("logout")).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AclLogout_WithTheSavedToken_RemovesTheFile()
    {
        await LogInAsync();

        Assert.Equal(0, (await RunAsync("acl", "logout")).Code);

        Assert.Empty(Directory.GetFiles(Folder));
    }

    private static async Task<(HttpStatusCode Status, string? Type, string Text)> VisitAsync(string address)
    {
        using var response = await Browser.GetAsync(address);
        return (response.StatusCode, response.Content.Headers.ContentType?.MediaType, await response.Content.ReadAsStringAsync());
    }

    private void Fail(string request, int status, string code) =>
        _server.On(request, "refused", status).WithHeader(request, "X-Konsul-Error-Code", code);

    private JsonNode Body(int request) => JsonNode.Parse(Encoding.UTF8.GetString(_server.Bodies[request]))!;

    private async Task<string> RedirectUriAsync()
    {
        const string Start = "POST /v1/acl/oidc/auth-url";
        await Eventually.TrueAsync(() => _server.Requests.Contains(Start), () => "the login did not start");
        return $"{Body(_server.Requests.ToList().IndexOf(Start))["RedirectURI"]}";
    }

    private async Task LogInAsync() => Assert.Equal(0, (await WhileTimePassesAsync(RunAsync("login", "--flow", "device"))).Code);

    private async Task<CliRun> WhileTimePassesAsync(Task<CliRun> run)
    {
        await _time.AdvanceUntilAsync("the command ends", TimeSpan.FromSeconds(1), () => run.IsCompleted);
        return await run;
    }

    /// <summary>The timeout is long, because the tests move the clock while requests are under way.</summary>
    private Task<CliRun> RunAsync(params string[] arguments) =>
        CliRun.OfAsync([.. arguments, "--address", _server.Address, "--timeout", "24h"], _variables, time: _time);
}
