using System.Globalization;
using System.Text.Json;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.EndToEnd.Tests.WebUi;

/// <summary>Runs the tests in <c>ui/tests</c>.</summary>
public sealed class WebUiTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(10);

    [Fact]
    public async Task UnitTests_InNode_Pass()
    {
        await InstallPackagesAsync();

        AssertPassed(await RunAsync("npm", ["test"]));
    }

    /// <summary>web calls api, which an intention allows, and billing, which none does. With a peer, also search and ledger@east.</summary>
    [Theory]
    [InlineData("ui.test.js", false, false)]
    [InlineData("operations.test.js", true, false)]
    [InlineData("releases.test.js", false, true)]
    public async Task BrowserTests_AgainstTheEmbeddedUi_Pass(string script, bool hasSecondary, bool hasPeer)
    {
        Assert.SkipWhen(Programs.Find("chromium") is null, "chromium is not installed");
        await InstallPackagesAsync();
        var token = Guid.NewGuid().ToString();
        string[] common = ["--acl-enabled", "--default-intention-policy", "deny", "--join-token", Guid.NewGuid().ToString()];
        await using var mesh = await MeshHarness.StartAsync(
            [.. common, "--initial-management-token", token, "--traffic-report-interval", "1s"]);
        if (hasSecondary)
        {
            mesh.Keep(await MeshHarness.StartAsync(
                [.. common, "--datacenter", "dc2", "--primary-datacenter", "dc1", "--retry-join-wan", mesh.Server.GrpcAddress]));
        }

        mesh.Server.Http.DefaultRequestHeaders.Add("X-Consul-Token", token);
        foreach (var service in (string[])["api", "billing"])
        {
            await mesh.Server.PutAsync("/v1/config", new { Kind = "service-defaults", Name = service, Protocol = "http" });
            await mesh.ExtendConnectTimeoutAsync(service);
        }

        await mesh.Server.SetIntentionAsync("web", "api", "allow");
        var app = mesh.Keep(await FakeApp.StartAsync(FailPostsAsync)).Port;
        await mesh.AddSidecarAsync("api", "api", app, "--token", token);
        await mesh.AddSidecarAsync("billing", "billing", app, "--token", token);
        var environment = new Dictionary<string, string> { ["UI_SERVER"] = Url(mesh.Server.HttpPort), ["UI_TOKEN"] = token };
        List<string> webOptions = ["--token", token];
        AddUpstream("api", "UI_UPSTREAM_API");
        AddUpstream("billing", "UI_UPSTREAM_BILLING");
        if (hasPeer)
        {
            var east = mesh.Keep(await MeshHarness.StartAsync());
            await east.AddGatewayAsync("mesh", "border");
            await east.AddSidecarAsync("ledger", "ledger", app);
            foreach (var version in (string[])["v1", "v2"])
                await mesh.AddSidecarAsync($"search-{version}", "search", app, "--token", token, "--service-tags", version);
            environment["UI_PEER"] = Url(east.Server.HttpPort);
            AddUpstream("search", "UI_UPSTREAM_SEARCH");
            AddUpstream("ledger@east", "UI_UPSTREAM_LEDGER");
        }

        await mesh.AddSidecarAsync("web", "web", app, [.. webOptions]);

        AssertPassed(await RunAsync("npm", ["run", "test:browser", "--", $"tests/browser/{script}"], environment));

        void AddUpstream(string service, string variable)
        {
            var port = FreePorts.Next();
            webOptions.AddRange(["--upstream", $"{service}:{port}"]);
            environment[variable] = Url(port);
        }
    }

    /// <summary>The script runs the provider, and kills the leader.</summary>
    [Fact]
    public async Task Login_AtARealProviderThroughHaProxy_Passes()
    {
        Assert.SkipWhen(Programs.Find("chromium") is null || Programs.Find("haproxy") is null, "chromium and haproxy are needed");
        await InstallPackagesAsync();
        var token = Guid.NewGuid().ToString();
        var plan = new ClusterPlan { Options = ["--acl-enabled", "--initial-management-token", token] };
        await using var cluster = await ClusterProcesses.StartAsync(plan);
        var servers = Enumerable.Range(0, cluster.Size).ToList();
        using var folder = new TemporaryFolder();
        var port = FreePorts.Next();

        // No connection is reused, so that the two requests of a login reach different servers.
        await File.WriteAllTextAsync(folder.File("haproxy.cfg"), $"""
            listen api
                bind 127.0.0.1:{port}
                mode http
                timeout connect 2s
                timeout client 1m
                timeout server 1m
                option httpclose
                option httpchk GET /ready
                balance roundrobin
                http-response set-header X-Server %s
            {string.Concat(servers.Select(server => $"    server s{server} {cluster.HttpAddress(server).Authority} check inter 1s\n"))}
            """);
        await using var balancer = ProgramProcess.Start("haproxy", Programs.Find("haproxy")!, ["-db", "-f", folder.File("haproxy.cfg")]);
        var environment = new Dictionary<string, string>
        {
            ["UI_SERVER"] = Url(port),
            ["UI_TOKEN"] = token,
            ["UI_KONSULCTL"] = Programs.Ctl,
            ["UI_FOLDER"] = folder.File(""),
            ["UI_PROCESSES"] = JsonSerializer.Serialize(servers.ToDictionary(cluster.RaftAddress, server => cluster.Process(server).Id)),
        };

        AssertPassed(await RunAsync("npm", ["run", "test:browser", "--", "tests/browser/login.test.js"], environment));
    }

    private static Task FailPostsAsync(HttpContext context)
    {
        context.Response.StatusCode = HttpMethods.IsPost(context.Request.Method) ? 500 : 200;
        return Task.CompletedTask;
    }

    private static string Url(int port) => $"http://127.0.0.1:{port}";

    /// <summary>Node also exits with 0 when it finds no test.</summary>
    private static void AssertPassed(string tap) => Assert.Matches("(?m)^# pass [1-9]", tap);

    private static async Task InstallPackagesAsync()
    {
        Assert.SkipWhen(Programs.Find("node") is null || Programs.Find("npm") is null, "node and npm are not installed");
        var major = int.Parse(await RunAsync("node", ["-p", "process.versions.node.split('.')[0]"]), CultureInfo.InvariantCulture);
        Assert.SkipWhen(major < 26, $"Node.js 26 or later is needed, and this is {major}");
        await RunAsync(Path.Combine(Programs.Root, "eng", "build", "ui.sh"), ["dev"]);
    }

    private static async Task<string> RunAsync(string program, string[] arguments, Dictionary<string, string>? environment = null)
    {
        await using var process = ProgramProcess.Start(program, program, arguments, environment, Path.Combine(Programs.Root, "ui"));
        Assert.True(await process.WaitForExitAsync(Timeout) == 0, process.Output);
        TestContext.Current.TestOutputHelper?.WriteLine(process.Output);
        return process.Output;
    }
}
