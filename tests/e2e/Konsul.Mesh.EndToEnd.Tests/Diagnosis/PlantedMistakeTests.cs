using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Diagnosis;

/// <summary>For each mistake: the error that a user meets first, the step that explain names, and the finding of check.</summary>
public sealed class PlantedMistakeTests(DiagnosedMesh mesh) : IClassFixture<DiagnosedMesh>, IAsyncDisposable
{
    public ValueTask DisposeAsync() => mesh.StopTestProgramsAsync();

    [Fact]
    public async Task NoMistake_EveryStepPasses()
    {
        await mesh.ExplainsAsync("web", "api", "^none\n");

        var (code, output) = await mesh.CtlAsync("explain", "web", "api");

        Assert.Equal(0, code);
        Assert.Matches(@"ok +upstream +127.0.0.1:\d+ leads to api(.|\n)*ok +intention +The intention web => api allows it", output);
    }

    [Fact]
    public async Task MisspelledUpstream()
    {
        var port = FreePorts.Next();
        var sidecar = await mesh.SidecarAsync("cart", "--upstream", $"apii:{port}");

        await mesh.RespondsAsync(port, "^503 no healthy upstream for apii.default.dc1: the service is not registered");
        await sidecar.Process.WaitForLineAsync("apii.default.dc1: the service is not registered");
        await mesh.ExplainsAsync("cart", "api", "^upstream\n(.|\n)*upstream apii is not registered and looks misspelled.*--upstream api:");
        await mesh.ExplainsAsync("cart", "apii", "^upstream\n(.|\n)*did you mean api\\?");
        await mesh.FindsAsync("upstreams", "cart => apii error apii is not registered in dc1; did you mean api\\?");

        await using var json = mesh.StartCtl("check", "-o", "json");
        var (text, explained) = (await mesh.CtlAsync("check"), await mesh.CtlAsync("explain", "cart", "api", "-o", "json"));
        Assert.Equal((1, 1, 1), (text.Code, await json.WaitForExitAsync(), explained.Code));
        Assert.Matches("error +upstreams (.|\n)*cart => apii: .*\n +Fix: Correct the name", text.Output);
        Assert.False((bool)JsonNode.Parse(json.StandardOutput)!["Success"]!);
    }

    [Fact]
    public async Task AppDown()
    {
        await mesh.SidecarAsync("billing", "--service-port", $"{FreePorts.Closed}");
        var port = await mesh.CallerAsync("checkout", "billing");

        await mesh.RespondsAsync(port, "^503 .*: every instance fails a health check");
        await mesh.ExplainsAsync("checkout", "billing", "^endpoints\n(.|\n)*App accepts connections.*127.0.0.1:1: Connection refused");
        await mesh.FindsAsync("upstreams", "checkout => billing error .*every instance fails a health check.*Start or repair the app");
        await mesh.FindsAsync("health", "billing warning 1 of 1 instances fail");
    }

    [Fact]
    public async Task NoSidecar()
    {
        await mesh.PutAsync("/v1/agent/service/register", new { Name = "legacy", Port = mesh.AppPort });
        var port = await mesh.CallerAsync("portal", "legacy");

        await mesh.RespondsAsync(port, "^503 .*: its instances have no sidecar");
        await mesh.ExplainsAsync("portal", "legacy", "^endpoints\n(.|\n)*no sidecar.*konsul-proxy sidecar");
        await mesh.ExplainsAsync("legacy", "api", "^source\nsource error legacy has no sidecar");
        await mesh.FindsAsync("upstreams", "portal => legacy error .*no sidecar");
    }

    [Fact]
    public async Task ServerOptionNamesTheHttpPort()
    {
        var lost = mesh.Keep(ProgramProcess.Start("lost", Programs.Proxy,
        [
            "sidecar", "--server", mesh.Cluster.HttpAddress(0).Authority, "--service", "lost", "--service-port", "9",
            "--admin-addr", "127.0.0.1:0", "--agent-addr", "127.0.0.1:0",
        ]));

        await lost.WaitForLineAsync(": the port does not speak TLS: --server must name the gRPC port (8503 by default)");
        await mesh.ExplainsAsync("lost", "api", "^source\nsource error lost is not registered.*plaintext HTTP port.*8503");
        await mesh.FindsAsync("proxy-connections", "HTTP port error 127.* sent TLS handshakes.*--server");
    }

    [Fact]
    public async Task MisspelledIntentionSource()
    {
        var port = FreePorts.Next();
        await mesh.SidecarAsync("search");
        await mesh.SidecarAsync("web", "--service-id", "web-2", "--upstream", $"search:{port}", "--upstream", $"api:{FreePorts.Next()}");
        await mesh.ExplainsAsync("web", "search", "^intention\n(.|\n)*upstream warning web-.* on .* lacks the upstream");

        var created = await mesh.CtlAsync("intention", "create", "--allow", "wbe", "search");

        Assert.Equal(0, created.Code);
        Assert.Contains("warning: wbe is not a registered service; did you mean web?", created.Output, StringComparison.Ordinal);
        await mesh.RespondsAsync(port, "^403 access denied: web may not call search: no intention matches, and the default is deny");
        await mesh.ExplainsAsync("web", "search", "^intention\n(.|\n)*wbe => search looks misspelled.*create --allow web search");
        await mesh.FindsAsync("access", "web => search error .*wbe => search looks misspelled");
        await mesh.FindsAsync("intentions", "wbe => search warning wbe is not registered in dc1; did you mean web\\?");

        Assert.Equal(0, (await mesh.CtlAsync("intention", "create", "--allow", "web", "search")).Code);
        await mesh.RespondsAsync(port, "^200");
        await mesh.ExplainsAsync("web", "search", "^none\n");
    }

    [Fact]
    public async Task L7RuleWithoutServiceDefaults_ThenWithoutAMatchingPermission()
    {
        var port = FreePorts.Next();
        await Task.WhenAll(mesh.SidecarAsync("orders"), mesh.SidecarAsync("mobile", "--upstream", $"orders:{port}"));
        var rule = mesh.FileOf("""
            Kind = "service-intentions"
            Name = "orders"
            Sources = [{ Name = "mobile", Permissions = [{ Action = "allow", HTTP { PathPrefix = "/v1", Methods = ["GET"] } }] }]
            """);

        var refused = await mesh.CtlAsync("config", "write", rule);

        Assert.Equal(1, refused.Code);
        Assert.Contains(
            "it needs a service-defaults entry named \"orders\" with Protocol = \"http\"", refused.Output, StringComparison.Ordinal);
        await mesh.ExplainsAsync("mobile", "orders", "^intention\n(.|\n)*route warning .*Write a service-defaults entry", "&path=/v1");
        await mesh.FindsAsync("access", "mobile => orders error No intention matches");

        await mesh.WriteAsync("{'Kind':'service-defaults','Name':'orders','Protocol':'http'}");
        Assert.Equal(0, (await mesh.CtlAsync("config", "write", rule)).Code);
        await mesh.RespondsAsync(port, "^200", "/v1/x");
        await mesh.RespondsAsync(port, "^403", "/v2/x");
        await mesh.ExplainsAsync("mobile", "orders", "^none\n", "&method=get&path=/v1/x");
        await mesh.ExplainsAsync(
            "mobile", "orders", "^intention\n(.|\n)*no permission that allows GET /v2/x", "&method=GET&path=/v1/../v2/x");
        await mesh.ExplainsAsync("mobile", "orders", "^none\n(.|\n)*intention warning .*depending on: (path, method|method, path)");
    }

    [Fact]
    public async Task RoutingMistakes()
    {
        await mesh.SidecarAsync("catalog");
        var port = await mesh.CallerAsync("frontend", "catalog");
        await mesh.WriteAsync(
            "{'Kind':'service-defaults','Name':'catalog','Protocol':'http'}",
            "{'Kind':'service-defaults','Name':'catalgo','Protocol':'http'}",
            "{'Kind':'service-resolver','Name':'catalog','Subsets':{'v2':{'Filter':'Service.Meta.version == v2'}}}",
            """
            {'Kind':'service-router','Name':'catalog','Routes':[
              {'Match':{'HTTP':{'PathPrefix':'/canary'}},'Destination':{'ServiceSubset':'v2'}},
              {'Match':{'HTTP':{'PathPrefix':'/typo'}},'Destination':{'Service':'catalgo'}},
              {'Match':{'HTTP':{'PathPrefix':'/chaos'}},'Fault':{'AbortPercent':100,'AbortStatus':500}},
              {'Match':{'HTTP':{'PathPrefix':'/slow'}},'Fault':{'DelayPercent':50,'Delay':'2s'}}]}
            """);

        await mesh.RespondsAsync(port, "^503 .*v2.catalog.default.dc1: no healthy instance is in this subset", "/canary");
        await mesh.ExplainsAsync(
            "frontend", "catalog", "^endpoints\n(.|\n)*Routes\\[0\\](.|\n)*Service.Meta.version == v2", "&path=/canary");
        await mesh.FindsAsync("upstreams", "frontend => catalog error catalog \\(subset v2\\) has no endpoint");

        await mesh.RespondsAsync(port, "^503 .*catalgo.default.dc1: the service is not registered", "/typo");
        await mesh.ExplainsAsync("frontend", "catalog", "^endpoints\n(.|\n)*did you mean catalog", "&path=/typo");
        await mesh.FindsAsync("config-entries", "service-router/catalog warning catalgo is not registered in dc1; did you mean catalog");

        await mesh.RespondsAsync(port, "^500 .*FI", "/chaos");
        await mesh.ExplainsAsync("frontend", "catalog", "^route\n(.|\n)*Routes\\[2\\] injects a fault", "&path=/chaos");
        await mesh.ExplainsAsync("frontend", "catalog", "50% of requests wait 2s", "&path=/slow");
        await mesh.ExplainsAsync("frontend", "catalog", "^none\n", "&path=/");
    }

    [Fact]
    public async Task RateLimitMistakes()
    {
        await mesh.SidecarAsync("quota", "--redis", $"127.0.0.1:{FreePorts.Closed}");
        var port = await mesh.CallerAsync("importer", "quota");
        await mesh.WriteAsync(
            """
            {'Kind':'rate-limit','Name':'quota','Limits':[
              {'Name':'tiny','Match':{'PathPrefix':'/tiny'},'Limit':1,'Window':'1h','Mode':'local'},
              {'Name':'strict','Match':{'PathPrefix':'/strict'},'Limit':100,'Window':'1s','Mode':'exact','OnBackendFailure':'closed'}]}
            """,
            "{'Kind':'service-defaults','Name':'importer','Protocol':'tcp'}",
            "{'Kind':'rate-limit','Name':'importer','Limits':[{'Name':'useless','Limit':1,'Window':'1s'}]}");

        await mesh.RespondsAsync(port, "^429", "/tiny");
        await mesh.ExplainsAsync("importer", "quota", "^limit\n(.|\n)*rejected \\d+ calls.*tiny: 1 requests per 1h", "&path=/tiny");
        await mesh.RespondsAsync(port, "^503 .*RL", "/strict");
        await mesh.ExplainsAsync("importer", "quota", "^limit\n(.|\n)*cannot use Redis at 127.0.0.1:1", "&path=/strict");
        await mesh.ExplainsAsync("importer", "quota", "^none\n(.|\n)*No rate limit of quota applies", "&path=/other");
        await mesh.FindsAsync("redis", "quota error .*cannot use Redis at 127.0.0.1:1");
        await mesh.FindsAsync("config-entries", "rate-limit/importer warning .*the limit useless counts requests");
    }

    [Fact]
    public async Task UpstreamPortInUse()
    {
        await mesh.SidecarAsync("clash", "--upstream", $"api:{mesh.AppPort}");

        await mesh.ExplainsAsync("clash", "api", $"^source\nsource error .*rejected an update.*{mesh.AppPort}");
        await mesh.FindsAsync("proxy-sync", $"clash error .*{mesh.AppPort}");
    }

    [Fact]
    public async Task TokenMayNotReadTheUpstream()
    {
        var (port, token) = (FreePorts.Next(), await mesh.TokenAsync("""service_prefix "blind" { policy = "write" }"""));
        await mesh.AllowAsync("blind", "api");
        await mesh.SidecarAsync("blind", "--token", token, "--upstream", $"api:{port}");

        await mesh.RespondsAsync(port, "^503 .*no instance is registered that this proxy's ACL token may read");
        await mesh.ExplainsAsync("blind", "api", "^endpoints\n(.|\n)*Grant the token service:read on api");
        await mesh.FindsAsync("upstreams", "blind => api error The ACL token");
        var waited = await mesh.CtlAsync("wait", "blind", "--timeout", "10s");
        Assert.Equal(124, waited.Code);
        Assert.Contains("may not read api", waited.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task SidecarKilled()
    {
        var (inbound, token) = (FreePorts.Next(), await mesh.ServiceTokenAsync("mailer"));
        var connect = new { SidecarService = new { Address = "127.0.0.1", Port = inbound, Checks = Array.Empty<object>() } };
        await mesh.PutAsync("/v1/agent/service/register", new { Name = "mailer", Port = mesh.AppPort, Connect = connect });
        var sidecar = await mesh.StartAsync(
            "mailer", mesh.Cluster.GrpcAddress(0), "--sidecar-for", "mailer", "--token", token, "--inbound-addr", $"127.0.0.1:{inbound}");
        var port = await mesh.CallerAsync("signup", "mailer");
        await mesh.RespondsAsync(port, "^200");

        sidecar.Process.Send(Signal.Kill);

        await mesh.FindsAsync("proxy-connections", "mailer error Not connected to a server: mailer-sidecar-proxy");
        await mesh.RespondsAsync(port, "^503 .*its sidecars are down");
        await mesh.ExplainsAsync("signup", "mailer", "^endpoints\n(.|\n)*its sidecars are down");
    }

    [Fact]
    public async Task AppRespondsWithErrors()
    {
        var app = mesh.Keep(await FakeApp.StartAsync(context =>
        {
            context.Response.StatusCode = 500;
            return Task.CompletedTask;
        }));
        await mesh.SidecarAsync("ledger", "--service-port", $"{app.Port}");
        var port = await mesh.CallerAsync("auditor", "ledger");
        await mesh.ExplainsAsync("auditor", "ledger", "^none\n");

        await mesh.RespondsAsync(port, "^500");

        await mesh.ExplainsAsync("auditor", "ledger", "^none\n(.|\n)*traffic warning In the last minute \\d+ of \\d+ calls failed");
    }

    [Fact]
    public async Task UnknownDatacenter()
    {
        await mesh.SidecarAsync("roamer", "--upstream", $"api:{FreePorts.Next()}:dc9");

        await mesh.ExplainsAsync("roamer", "api", "^endpoints\n(.|\n)*the datacenter dc9 is unknown");
        await mesh.FindsAsync("upstreams", "roamer => api error .*dc9 is unknown");
    }

    [Fact]
    public async Task GatewayMistakes()
    {
        await mesh.WriteAsync(
            "{'Kind':'ingress-gateway','Name':'front-door','Listeners':[{'Port':1,'Protocol':'tcp','Services':[{'Name':'api'}]}]}");
        await mesh.PutAsync("/v1/agent/service/register", new { Name = "egress", Kind = "terminating-gateway", Port = 1 });

        await mesh.FindsAsync("gateways", "front-door error The gateway front-door is not registered.*--kind ingress");
        await mesh.FindsAsync("gateways", "egress warning The gateway has no terminating-gateway entry");
        await mesh.ExplainsAsync("front-door", "api", "^source\n");
    }

    [Fact]
    public async Task LimitedToken_LearnsNothingAboutOtherServices()
    {
        await mesh.WriteAsync("{'Kind':'service-defaults','Name':'secret-project','Protocol':'http'}");
        var token = await mesh.TokenAsync("""service "api" { policy = "read" }""");

        var (check, nothing) = (await mesh.CtlAsync("check", "--token", token), await mesh.CtlAsync("check", "--token", "anonymous"));

        Assert.Matches("skipped +quorum (.|\n)*lacks operator:read(.|\n)*ok +config-entries", check.Output);
        Assert.DoesNotMatch("secret-project|web|node-", check.Output);
        Assert.Equal((77, 77), (nothing.Code, (await mesh.CtlAsync("explain", "web", "api", "--token", token)).Code));
    }

    [Fact]
    public async Task ServersDown()
    {
        await mesh.Cluster.KillAsync(0);
        await mesh.FindsAsync("quorum", "node-0 warning .*tolerates 0 more failures.*raft remove-peer");
        await mesh.Cluster.KillAsync(1);
        await mesh.FindsAsync("quorum", "dc1 error There is no leader.*Not responding: node-0, node-1");

        await mesh.Cluster.LaunchAgainAsync(0);
        await mesh.Cluster.StartAgainAsync(1);
        await mesh.Cluster.AreReadyAsync();
        await mesh.ExplainsAsync("web", "api", "^none\n");
    }
}
