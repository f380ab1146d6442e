using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Konsul.Mesh.Proxy.Tests;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Server.Tests.Features.Diagnostics;

/// <summary>Real proxies on the first of three servers with ACLs. They send no traffic reports, and get no requests.</summary>
public sealed class UnusableSettingTests : IAsyncLifetime
{
    private const string Check = "/v1/mesh/check";
    private const string Explain = "/v1/mesh/explain?source=web&destination=ext";

    private readonly ThreeServers _servers = new();
    private readonly TemporaryFolder _folder = new();
    private readonly List<RunningProxy> _proxies = [];

    private AclServer Acl => field ??= new AclServer { Server = _servers[0] };

    public async ValueTask InitializeAsync()
    {
        await Task.WhenAll(Enumerable.Range(0, 3).Select(i => _servers.StartAsync(i, s => s with { ManagementToken = AclServer.Root })));
        await WriteAsync("{'Kind':'proxy-defaults','Name':'global','Config':{'protocol':'http'}}");
        await Acl.MustAsync("PUT", "/v1/agent/service/register", """{"Name":"ext","Address":"127.0.0.1","Port":1}""");
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_proxies.Select(p => p.DisposeAsync().AsTask()));
        await _servers.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task Check_MissingFilesAndKeys_ShowsThemWithinTheAclUntilRepaired()
    {
        var (keys, folder) = ("", _folder.Path);
        await using var idp = await FakeApp.StartAsync(http => http.Response.WriteAsync(keys));
        await WriteAsync(
            $$"""
            {'Kind':'proxy-defaults','Name':'global','Config':{'protocol':'http'},
             'AccessLogs':{'Enabled':true,'Type':'file','Path':'{{folder}}/logs/access'} }
            """,
            $$"""{'Kind':'jwt-provider','Name':'file','Audiences':['*'],'JSONWebKeySet':{'Local':{'Filename':'{{folder}}/jwks'} } }""",
            "{'Kind':'jwt-provider','Name':'url','Audiences':['*'],"
                + $$"""'JSONWebKeySet':{'Remote':{'URI':'http://127.0.0.1:{{idp.Port}}/'} } }""",
            """
            {'Kind':'service-intentions','Name':'ext','JWT':{'Providers':[{'Name':'file'},{'Name':'url'}]},
             'Sources':[{'Name':'web','Action':'allow'}]}
            """,
            $$"""
            {'Kind':'terminating-gateway','Name':'egress',
             'Services':[{'Name':'ext','CAFile':'{{folder}}/ca','CertFile':'{{folder}}/ca','KeyFile':'{{folder}}/key','SNI':'ext.test'}]}
            """);
        await TerminatingAsync("one");

        await ShowsAsync(Check, "error[^}]*CAFile", "error[^}]*KeyFile", "provider file", "provider url", "warning[^}]*AccessLogs.Path");
        await ShowsAsync($"{Explain}&jwt=file", "endpoints.,.Status.:.error[^}]*CAFile", "intention.,.Status.:.error[^}]*provider file");
        var caller = await Acl.TokenAsync("""service "web" { policy = "read" } service "ext" { policy = "read" }""");
        var owner = await Acl.TokenAsync("""service "egress" { policy = "read" }""");
        Assert.Matches("^(?!.*(CAFile|egress)).*cannot use a setting", (await Acl.AsAsync(caller, "GET", Explain)).Text);
        Assert.DoesNotContain("cannot use", (await Acl.AsAsync(caller, "GET", Check)).Text);
        Assert.Matches("^(?!.*CAFile).*AccessLogs.Path", (await Acl.AsAsync(owner, "GET", Check)).Text);

        using var signer = new TestJwt();
        var ca = ExternalCa.Root();
        foreach (var (name, text) in new[] { ("ca", ca.Pem), ("key", ca.KeyPem), ("jwks", keys = signer.KeySet) })
            await File.WriteAllTextAsync(_folder.File(name), text);
        Directory.CreateDirectory(_folder.File("logs"));

        await ShowsAsync(Check, "proxy-settings[^[]*Status.:.ok");
    }

    [Fact]
    public async Task Check_TakenPortMissingListenerCertificateAndNoRedis_ShowsEach()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        var port = ((IPEndPoint)taken.LocalEndpoint).Port;
        await WriteAsync(
            $$"""{'Kind':'service-defaults','Name':'web','Expose':{'Paths':[{'Path':'/','LocalPathPort':1,'ListenerPort':{{port}} }]} }""",
            "{'Kind':'terminating-gateway','Name':'egress','Services':[{'Name':'ext'}]}",
            "{'Kind':'rate-limit','Name':'ext','Limits':[{'Name':'all','Limit':5,'Window':'1s','Mode':'exact'}]}",
            $$"""
            {'Kind':'ingress-gateway','Name':'edge','TLS':{'Enabled':true,'CertFile':'{{_folder.Path}}/c','KeyFile':'{{_folder.Path}}/k'},
             'Listeners':[{'Port':{{FreePorts.Next()}},'Protocol':'http','Services':[{'Name':'ext'}]}]}
            """);
        await TerminatingAsync("one");
        await TerminatingAsync("two");
        await StartAsync("gateway", "edge", "--kind", "ingress", "--listen", "127.0.0.1");
        await StartAsync("sidecar", "web", "--service-port", $"{port}", "--inbound-addr", "127.0.0.1:0", "--outbound-addr", "127.0.0.1:0");

        await ShowsAsync(Check, $"ListenerPort {port}", "shared rate limit all of ext", "Cannot load certificate");
        await ShowsAsync(Explain, $"ListenerPort {port}", "limit.,.Status.:.warning[^}]*Without Redis");
    }

    [Fact]
    public async Task Check_GatewayTokenLacksALinkedService_NamesIt()
    {
        await WriteAsync("{'Kind':'terminating-gateway','Name':'egress','Services':[{'Name':'ext'}]}");
        var token = await Acl.TokenAsync("""service "egress" { policy = "write" } node_prefix "" { policy = "write" }""");
        _proxies.Add(await RunningProxy.StartVerbAsync("gateway", [
            "--server", $"127.0.0.1:{_servers[0].Server.GrpcPort}", "--token", token, "--service", "egress", "--kind", "terminating",
            "--listen", $"127.0.0.1:{FreePorts.Next()}", "--drain-timeout", "200ms",
        ]));

        await ShowsAsync(Check, "error[^}]*its link to ext[^}]*service:write");
        await ShowsAsync(Explain, "its link to ext");
    }

    [Fact]
    [Trait("Suite", "long")]
    public async Task Explain_TokenReadsNoneOfManyServices_NamesTheTokenForEach()
    {
        var (names, port) = (Enumerable.Range(0, 80).Select(i => $"s{i}").ToList(), FreePorts.Next());
        await WriteAsync(
            $$"""{'Kind':'service-defaults','Name':'web','Mode':'transparent','TransparentProxy':{'OutboundListenerPort':{{port}} } }""",
            "{'Kind':'service-intentions','Name':'*','Sources':[{'Name':'web','Action':'allow'}]}");
        foreach (var name in names)
            await Acl.MustAsync("PUT", "/v1/agent/service/register", $$"""{"Name":"{{name}}","Port":1,"Connect":{"Native":true} }""");
        var (secret, _, _) = await Acl.NewTokenAsync("""service_prefix "web" { policy = "write" } node_prefix "" { policy = "write" }""");

        _proxies.Add(await RunningProxy.StartVerbAsync("sidecar",
        [
            "--server", $"127.0.0.1:{_servers[0].Server.GrpcPort}", "--token", secret, "--service", "web", "--service-port", "1",
            "--inbound-addr", "127.0.0.1:0", "--drain-timeout", "200ms",
        ]));

        foreach (var name in names.Where((_, i) => i % 5 == 0))
            await ShowsAsync($"/v1/mesh/explain?source=web&destination={name}", $"may not read any instance of {name}");
    }

    private async Task WriteAsync(params string[] entries)
    {
        foreach (var entry in entries)
            await Acl.MustAsync("PUT", "/v1/config", entry.Replace('\'', '"'));
    }

    private Task TerminatingAsync(string id) =>
        StartAsync("gateway", "egress", "--kind", "terminating", "--service-id", id, "--listen", $"127.0.0.1:{FreePorts.Next()}");

    private async Task StartAsync(string verb, string service, params string[] more) => _proxies.Add(await RunningProxy.StartVerbAsync(verb,
    [
        "--server", $"127.0.0.1:{_servers[0].Server.GrpcPort}", "--token", AclServer.Root, "--service", service,
        "--report-traffic", "false", "--drain-timeout", "200ms", .. more,
    ]));

    private Task ShowsAsync(string path, params string[] patterns) => Task.WhenAll(_servers.Running.Select(server =>
        (Task)Eventually.HoldsAsync($"{path} matches", async () =>
        {
            var text = (await server.SendAsync("GET", path, null, ("X-Consul-Token", AclServer.Root))).Text;
            return Array.Find(patterns, p => !Regex.IsMatch(text, p)) is { } missing ? $"no {missing} in {text}\n{_proxies[0].Log}" : null;
        })));
}
