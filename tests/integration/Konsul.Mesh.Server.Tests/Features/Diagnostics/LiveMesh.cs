using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Proxy.Tests;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.Wire.Mapping;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Server.Tests.Features.Diagnostics;

/// <summary>
/// A server with default deny and real proxies, in this process. The sidecar web and the ingress gateway edge call api, whose routes may
/// lead to alt, or to ext behind a terminating gateway. Each app responds with its name and the target that it received.
/// </summary>
internal sealed class LiveMesh : IAsyncDisposable
{
    public static readonly string[] Destinations = ["api", "alt", "ext"];

    private readonly Dictionary<string, RunningProxy> _proxies = [];
    private readonly List<FakeApp> _apps = [];
    private readonly HttpClient _client = new(new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = false });
    private readonly TestJwt _signer = new();

    public required TestServer Server { get; init; }

    /// <summary>Of web's upstreams api and gone, and of the listener of edge.</summary>
    public Dictionary<string, int> Ports { get; } = ((string[])["web", "gone", "edge"]).ToDictionary(name => name, _ => FreePorts.Next());

    public static async Task<LiveMesh> StartAsync()
    {
        var mesh = new LiveMesh
        {
            Server = await TestServer.StartAsync(change: s => s with
            {
                DefaultIntention = IntentionAction.Deny,
                Traffic = new() { ReportInterval = TimeSpan.FromMilliseconds(100) },
            }),
        };
        await mesh.StartProxiesAsync();
        return mesh;
    }

    public static string Allow(string destination) =>
        $"{{'Kind':'service-intentions','Name':'{destination}','Sources':[{{'Name':'*','Action':'allow'}}]}}";

    public string Provider(bool forward) => $$"""
        {'Kind':'jwt-provider','Name':'idp','Issuer':'idp',
         'Audiences':['*'],'JSONWebKeySet':{'Local':{'JWKS':'{{Convert.ToBase64String(Encoding.UTF8.GetBytes(_signer.KeySet))}}'} },
         'Locations':[{'Header':{'Name':'Authorization','ValuePrefix':'Bearer ','Forward':{{(forward ? "true" : "false")}} } }]}
        """;

    public string Ingress(string services) =>
        $"{{'Kind':'ingress-gateway','Name':'edge','Listeners':[{{'Port':{Ports["edge"]},'Protocol':'http','Services':[{services}]}}]}}";

    /// <summary>Writes entries, in JSON with single quotes, and waits until every proxy has applied them.</summary>
    public async Task ApplyAsync(params IEnumerable<string> entries)
    {
        foreach (var entry in entries)
            await Server.MustPutAsync("/v1/config", entry.Replace('\'', '"'));
        foreach (var (service, proxy) in _proxies)
            await Eventually.HoldsAsync($"{service} is in sync", async () => await IsInSyncAsync(service, proxy) ? null : proxy.Log);
    }

    public async Task<(int Status, string Body)> SendAsync(MeshCall call)
    {
        var asWritten = new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true };
        var url = new Uri($"http://127.0.0.1:{Ports[call.Source]}{call.Target}", asWritten);
        using var request = new HttpRequestMessage(new HttpMethod(call.Method), url);
        foreach (var header in call.Headers.Split(' ').Select(h => h.Split(':', 2)))
            request.Headers.TryAddWithoutValidation(header[0], header[1]);
        if (call.Role.Length > 0)
            request.Headers.Add("Authorization", $"Bearer {_signer.Sign("ES256", call.Claims)}");
        using var response = await _client.SendAsync(request);
        return ((int)response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    /// <summary>The steps by name, each as its status, message and details.</summary>
    /// <param name="isExact">False leaves out the headers and the JWT.</param>
    public async Task<Dictionary<string, string>> ExplainAsync(MeshCall call, bool isExact = true)
    {
        var exact = string.Concat(call.Headers.Split(' ').Select(h => $"&header={Uri.EscapeDataString(h)}"))
            + (call.Role.Length > 0 ? $"&jwt={Uri.EscapeDataString($"idp={call.Claims}")}" : "");
        var query = $"source={call.Source}&destination=api&method={call.Method}&path={Uri.EscapeDataString(call.Target)}";
        return (await Server.GetAsync($"/v1/mesh/explain?{query}{(isExact ? exact : "")}")).Json.GetProperty("Steps").EnumerateArray()
            .ToDictionary(s => s.Text("Name"), s => $"{s.Text("Status")} {s.Text("Message")} {s.GetProperty("Details")}");
    }

    public Task<JsonNode> ConfigDumpAsync(string service) => _proxies[service].AdminJsonAsync("/config_dump");

    public async Task<JsonElement> SuggestAsync() => (await Server.GetAsync("/v1/mesh/intentions/suggest?l7")).Json;

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        _signer.Dispose();
        await Task.WhenAll(_proxies.Values.Select(p => p.DisposeAsync().AsTask()));
        await Task.WhenAll(_apps.Select(a => a.DisposeAsync().AsTask()));
        await Server.DisposeAsync();
    }

    private async Task StartProxiesAsync()
    {
        _apps.AddRange(await Task.WhenAll(Destinations.Select(name => FakeApp.StartAsync(
            http => http.Response.WriteAsync($"{name} {http.Features.Get<IHttpRequestFeature>()!.RawTarget}")))));
        await Server.MustPutAsync("/v1/agent/service/register", $$"""{"Name":"ext","Address":"127.0.0.1","Port":{{_apps[2].Port}} }""");
        await ApplyAsync(
        [
            "{'Kind':'proxy-defaults','Name':'global','Config':{'protocol':'http'}}", Provider(forward: true),
            "{'Kind':'terminating-gateway','Name':'egress','Services':[{'Name':'ext'}]}", Ingress("{'Name':'api','Hosts':['*']}"),
            .. Destinations.Select(Allow),
        ]);
        await SidecarAsync("api", _apps[0]);
        await SidecarAsync("alt", _apps[1]);
        await SidecarAsync("web", _apps[0], "--upstream", $"api:{Ports["web"]}", "--upstream", $"gone:{Ports["gone"]}");
        await StartAsync("gateway", "edge", "--kind", "ingress", "--listen", "127.0.0.1");
        await StartAsync("gateway", "egress", "--kind", "terminating", "--listen", $"127.0.0.1:{FreePorts.Next()}");
        await Task.WhenAll(_proxies.Values.Select(p => p.ReadyAsync()));
        await Server.UntilAsync("/v1/health/state/critical", r => r.Json.GetArrayLength() == 0);
        await ApplyAsync();

        Task SidecarAsync(string name, FakeApp app, params string[] more) => StartAsync(
            "sidecar", name, ["--service-port", $"{app.Port}", "--inbound-addr", "127.0.0.1:0", "--outbound-addr", "127.0.0.1:0", .. more]);

        async Task StartAsync(string verb, string name, params string[] more) => _proxies[name] = await RunningProxy.StartVerbAsync(
            verb, ["--server", $"127.0.0.1:{Server.Server.GrpcPort}", "--service", name, "--drain-timeout", "200ms", .. more]);
    }

    private async Task<bool> IsInSyncAsync(string service, RunningProxy proxy)
    {
        var (view, options) = (Server.Server.State, new DiscoveryOptions { Datacenter = "dc1", NodeName = "node-1", DefaultAllow = false });
        var own = view.Catalog.ConnectInstances(service).Concat(view.Catalog.Instances(service)).First(i => i.Kind != ServiceKind.Typical);
        var wanted = ProxyTranslator.Translate(view, own.Node, own.Id, options, new ResourceCache())!.Resources;
        var held = (await proxy.AdminJsonAsync("/config_dump"))["discovery"]!["types"]!.AsArray()
            .SelectMany(type => type!["versions"]!.AsObject().Select(v => (v.Key, (string)v.Value!)));
        return held.ToHashSet().SetEquals(ResourceKinds.InOrder.SelectMany(t => wanted.Of(t).Values).Select(r => (r.Name, r.Version)));
    }
}
