using Konsul.Mesh.TestKit;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Tests.Secrets;

public sealed class SecretDeliveryTests : IAsyncLifetime
{
    private readonly CertFactory _certificates = new();
    private readonly TemporaryFolder _folder = new();
    private FakeServer _server = null!;
    private volatile Published _current = new(1, "hunter1");
    private volatile string? _refusal;

    public async ValueTask InitializeAsync()
    {
        _server = await FakeServer.StartAsync(_certificates);
        _server.Resources = _server.WebResources(FreePorts.Next(), FreePorts.Next(), FreePorts.Next());
        _server.OnRequest = RespondAsync;
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        _certificates.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task Sidecar_IsReadyAfterTheFirstDeliveryAndFollowsRotation()
    {
        _refusal = "no leader";
        await using var proxy = await StartAsync("--secrets-prefix", "a&b/", "--secrets-database", "orders", "--log-level", "trace");
        await Eventually.TrueAsync(() => proxy.Log.Contains("no leader", StringComparison.Ordinal), () => proxy.Log);
        await _server.RequestAsync("GET /v1/mesh/secrets?index=0&wait=5m&prefix=a%26b%2F", _ => Queries() > 1);
        Assert.Contains(
            $"secrets: {_server.Address} responded with 503 no leader", await TextAsync(proxy, "/ready"), StringComparison.Ordinal);

        _refusal = null;
        await proxy.ReadyAsync();
        Assert.Equal(("hunter1", "hunter-db"), (Read("web/password"), Read("database/creds/orders/password")));
        await RotateAsync("hunter2");

        var exposed = proxy.Log + await TextAsync(proxy, "/metrics") + await TextAsync(proxy, "/config_dump")
            + string.Concat(Directory.GetFiles(At("cache")).Select(File.ReadAllText));
        Assert.DoesNotContain("hunter", exposed, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Sidecar_OneServerKeepsFailing_BlocksOnAnotherInsteadOfPolling()
    {
        await using var other = await FakeServer.StartAsync(_certificates);
        other.Resources = _server.Resources;
        FakeServer? failing = null;
        foreach (var server in (FakeServer[])[_server, other])
        {
            server.OnRequest = (context, request) =>
            {
                if (context.Request.Path != "/v1/mesh/secrets" || (failing ??= server) != server)
                    return RespondAsync(context, request);
                context.Response.StatusCode = 404;
                return Task.FromResult(true);
            };
        }

        await using var proxy = await StartAsync("--server", other.Address);
        await proxy.ReadyAsync();

        await (failing == other ? _server : other).RequestAsync("GET /v1/mesh/secrets?index=1");
        await RotateAsync("hunter2");
    }

    [Fact]
    public async Task Sidecar_NewToken_GetsItsSecretsWithoutWaitingForAChange()
    {
        File.WriteAllText(At("token"), "old");
        await using var proxy = await StartAsync("--token-file", At("token"));
        await _server.RequestAsync("GET /v1/mesh/secrets?index=1");

        File.WriteAllText(At("token"), "new");

        await _server.RequestAsync("GET /v1/mesh/secrets?index=0", request => request.Token == "new");
    }

    [Fact]
    public async Task Sidecar_RestartedDuringAnOutage_IsReadyWithItsFiles()
    {
        await using (var first = await StartAsync())
            await first.ReadyAsync();

        _refusal = "no leader";
        await using var proxy = await StartAsync();
        await proxy.ReadyAsync();

        Assert.Equal("hunter1", Read("web/password"));
        _refusal = null;
        await RotateAsync("hunter2");
    }

    [Fact]
    public async Task Sidecar_HotRestart_TakesOverTheDirectory()
    {
        await using var first = await StartAsync("--hot-restart", At("restart"));
        await first.ReadyAsync();

        await using var second = await StartAsync("--hot-restart", At("restart"));

        Assert.Equal(0, await first.Exit.WaitAsync(Eventually.DefaultTimeout));
        await second.ReadyAsync();
        await RotateAsync("hunter2");
    }

    [Theory]
    [InlineData("--secrets-prefix a", 64, "option --secrets-prefix requires --secrets-dir")]
    [InlineData("--secrets-dir DIR --secrets-prefix /a", 64, "must be the start of a secret path")]
    [InlineData("--secrets-dir DIR --secrets-database a/b", 64, "must be a database role name")]
    [InlineData("--secrets-dir DIR", 65, "--secrets-dir ")]
    public async Task Options_Invalid_EndTheStartWithTheCause(string options, int code, string cause)
    {
        File.WriteAllText(At("file"), "");

        var run = await RunningProxy.RunAsync(
            ["sidecar", "--sidecar-for", "web", "--server", _server.Address, .. options.Split(' ')
                .Select(o => o == "DIR" ? At("file") : o)]);

        Assert.Equal(code, run.Exit);
        Assert.Contains(cause, run.Error, StringComparison.Ordinal);
    }

    private static async Task<string> TextAsync(RunningProxy proxy, string path)
    {
        using var response = await proxy.AdminAsync(path);
        return await response.Content.ReadAsStringAsync();
    }

    private Task<RunningProxy> StartAsync(params string[] arguments) => RunningProxy.StartAsync(
        ["--sidecar-for", "web", "--server", _server.Address, "--secrets-dir", At("secrets"), "--cache-dir", At("cache"), .. arguments]);

    private string At(string name) => Path.Join(_folder.Path, name);

    private string Read(string path) => File.ReadAllText(At($"secrets/{path}"));

    private int Queries() => _server.Requests.Count(request => request.Line.StartsWith("GET /v1/mesh/secrets", StringComparison.Ordinal));

    private Task RotateAsync(string password)
    {
        var previous = _current;
        _current = new(previous.Index + 1, password);
        previous.Replaced.SetResult();
        return Eventually.TrueAsync(() => Read("web/password") == password, () => string.Join('\n', _server.Requests));
    }

    private async Task<bool> RespondAsync(HttpContext context, FakeRequest request)
    {
        if (request.Line == "GET /v1/database/creds/orders")
        {
            await context.Response.WriteAsync("""{"lease_id":"l","lease_duration":3600,"data":{"username":"u","password":"hunter-db"}}""");
            return true;
        }

        if (context.Request.Path != "/v1/mesh/secrets")
            return false;
        var refusal = context.Connection.ClientCertificate is null ? "no certificate" : _refusal;
        if (refusal is null && _current is var waited && context.Request.Query["index"] == $"{waited.Index}")
            await waited.Replaced.Task.WaitAsync(context.RequestAborted);
        var current = _current;
        context.Response.StatusCode = refusal is null ? 200 : 503;
        context.Response.Headers["X-Consul-Index"] = $"{current.Index}";
        await context.Response.WriteAsync(refusal ?? $$$"""[{"Path":"web","Version":1,"Data":{"password":"{{{current.Password}}}"}}]""");
        return true;
    }

    private sealed record Published(int Index, string Password)
    {
        public TaskCompletionSource Replaced { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
