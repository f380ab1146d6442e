using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Gateways;
using Konsul.Mesh.Kubernetes.Tests.Catalog;
using Konsul.Mesh.Kubernetes.Tests.Resources;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Kubernetes.Tests.Gateways;

public sealed class GatewayTests : GatewayFixture
{
    private const string Https = "{name: https, protocol: HTTPS, port: 443, tls: {certificateRefs: [{name: site, namespace: certs}]}}";

    [Theory]
    [InlineData("protocol: UDP, port: 81", "Accepted", "UnsupportedProtocol: spec.listeners[1].protocol")]
    [InlineData("protocol: HTTP, port: 19000", "Accepted", "PortUnavailable: spec.listeners[1].port")]
    [InlineData("protocol: HTTP, port: 81, allowedRoutes: {kinds: [{kind: TCPRoute}]}", "ResolvedRefs", "InvalidRouteKinds")]
    [InlineData("protocol: HTTPS, port: 81, tls: {certificateRefs: [{name: gone}]}", "ResolvedRefs", "InvalidCertificateRef")]
    [InlineData("protocol: HTTPS, port: 81}, {name: c, protocol: HTTP, port: 81", "Conflicted", "ProtocolConflict")]
    public async Task InvalidListener_AffectsOnlyItself(string listener, string type, string expected)
    {
        Gateway($"{Http}, {{name: bad, {listener}}}");
        await Mesh.SettleAsync();

        Assert.Equal(["http"], Served);
        Assert.StartsWith(expected, Reason(Status()["listeners"]![1], type));
    }

    [Theory]
    [InlineData("", "prod", "", "True")]
    [InlineData("", "shop", "", "NotAllowedByListeners")]
    [InlineData("namespaces: {from: All}", "shop", "'*.test'", "True")]
    [InlineData("namespaces: {from: Selector, selector: {matchLabels: {konsul.io/inject: enabled}}}", "shop", "", "True")]
    [InlineData("namespaces: {from: Selector, selector: {matchLabels: {team: a}}}", "shop", "", "NotAllowedByListeners")]
    [InlineData("kinds: [{kind: GRPCRoute}]", "prod", "", "NotAllowedByListeners")]
    [InlineData("", "prod", "a.test", "NoMatchingListenerHostname")]
    public async Task Route_AttachesWhereTheListenerAllowsIt(string allowed, string ns, string hosts, string expected)
    {
        Mesh.Cache.Namespaces.Upsert(ClusterObjects.Namespace("shop"));
        Gateway($"{{name: http, protocol: HTTP, port: 80, hostname: '*.a.test', allowedRoutes: {{{allowed}}}}}");
        var route = Route("r", $"hostnames: [{hosts}]", ns);
        await Mesh.SettleAsync();

        var count = expected == "True" ? 1 : 0;
        Assert.StartsWith(expected, ResourceHarness.Condition(route, "Accepted"));
        Assert.Equal((count, count), (Routes.Count(), (int)Status()["listeners"]![0]!["attachedRoutes"]!));
    }

    [Fact]
    public async Task InvalidRule_FailsOnlyItsOwnRequests_InOneWrite()
    {
        Route("r", $"rules: [{{{ToApi}}}]");
        Route("other", $"rules: [{{{ToApi}}}]");
        await Mesh.SettleAsync();

        var route = Route("r", $"rules: [{{{ToApi}}}, {{matches: [{{method: PUT}}], filters: [{{type: ExtensionRef}}], {ToApi}}}]");

        Assert.Single(await Mesh.SettleAsync());
        Assert.Equal([null, 500], Routes.MaxBy(r => r.ModifyIndex)!.Rules.Select(rule => rule.Route!.Response?.StatusCode));
        Assert.Contains("spec.rules[1].filters[0].extensionRef", Reason(route.Status!["parents"]![0], "PartiallyInvalid"));
    }

    [Fact]
    public async Task Gateway_MovedToAnotherController_LeavesNothing()
    {
        var route = Route("r", $"rules: [{{{ToApi}}}]");
        await Mesh.SettleAsync();

        Mesh.Apply("GatewayClass", "konsul", "{controllerName: example.com/other}", ns: "");
        await Mesh.SettleAsync();

        Assert.Empty(Mesh.Server.Keys);
        Assert.Empty(route.Status!["parents"]!.AsArray());
    }

    [Fact]
    public async Task Certificate_IsCopiedOnlyWhileGranted_AndNeverReachesTheServers()
    {
        await ServeHttpsAsync(Encoding.UTF8.GetBytes);
        Assert.Contains("PRIVATE KEY", Mounted());
        Assert.DoesNotContain("BEGIN", Encoding.UTF8.GetString(ConfigEntryWriter.ToBytes(Mesh.Plan.Desired.Single().Value.Entry)));

        Mesh.Delete("ReferenceGrant", "g", "certs");
        await Mesh.SettleAsync();

        Assert.Equal(("http", ""), (Served.Single(), Mounted()));
        Assert.StartsWith("RefNotPermitted", Reason(Status()["listeners"]![1], "ResolvedRefs"));
    }

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    public Task Certificate_SavedOnWindows_IsServed(string encoding) =>
        ServeHttpsAsync(pem => Encoding.GetEncoding(encoding).GetBytes('\uFEFF' + pem.ReplaceLineEndings("\r\n")));

    [Fact]
    public async Task Certificate_MalformedOrUnreadAfterARestart_StaysInUse()
    {
        await ServeHttpsAsync(Encoding.UTF8.GetBytes);
        var (before, mounted) = (Mounted(), k8s.KubernetesJson.Deserialize<V1Secret>(Object("Secret").ToJsonString()));
        mounted.Metadata.NamespaceProperty = "prod";
        Mesh.Objects.Items.AddRange(mounted, Secret([1], [2]));

        Mesh.Restart();
        Mesh.Objects.IsSynced = false;
        Assert.Empty(await Mesh.SettleAsync());
        Mesh.Objects.IsSynced = true;
        Assert.Empty(await Mesh.SettleAsync());

        Assert.Equal(before, Mounted());
        Assert.Contains("previous certificate stays", Reason(Status()["listeners"]![1], "ResolvedRefs"));
    }

    [Theory]
    [InlineData("replicas", "3\r\n", "Deployment", "replicas:3")]
    [InlineData("resources", "\uFEFFlimits:\r\n  memory: 1Gi\r\n", "Deployment", "memory:128Mi},limits:{memory:1Gi}")]
    [InlineData("options", "{trusted-hops: 1, log-level: $(A)}", "Deployment", "--log-level=$$(A),--trusted-hops=1")]
    [InlineData("nodeSelector", "pool: edge", "Deployment", "nodeSelector:{pool:edge}")]
    [InlineData("service", "{type: NodePort, nodePorts: {80: 30080}}", "Service", "nodePort:30080")]
    [InlineData("service", "annotations: {internal: true}", "Service", "annotations:{internal:true}")]
    public async Task Parameter_ReachesItsObject(string key, string value, string kind, string expected)
    {
        await SetParameterAsync(key, value);

        Assert.Contains(expected, Object(kind).ToJsonString().Replace("\"", ""));
    }

    [Theory]
    [InlineData("replica", "3", "data.replica: is not supported")]
    [InlineData("replicas", "many", "data.replicas: must be an integer")]
    [InlineData("service", "{type", "data.service: ")]
    [InlineData("options", "service: admin", "data.options.service: is managed")]
    public async Task InvalidParameter_IsNamed_AndChangesNoObject(string key, string value, string expected)
    {
        await SetParameterAsync(key, value);

        Assert.Contains($"ConfigMap prod/p: {expected}", Reason(Status(), "Accepted"));
        Assert.Empty(GatewayObjects.Of(State, ProxyUser.Default, new()));
    }

    [Fact]
    public async Task Deployment_InANamespaceWithItsOwnIds_RunsWithThem()
    {
        await Mesh.SettleAsync();

        var pod = Object("Deployment", new ProxyUser(Id: 2999, VolumeGroup: 2000)).At("spec", "template", "spec");

        Assert.Equal("2000", pod.TextAt("securityContext", "fsGroup"));
        Assert.Equal("2999", pod.ObjectsAt("containers").Single().TextAt("securityContext", "runAsUser"));
    }

    [Fact]
    public async Task Deployment_SpreadsEachRevisionOverTheNodes()
    {
        await Mesh.SettleAsync();

        var spread = Object("Deployment").At("spec", "template", "spec").ObjectsAt("topologySpreadConstraints").Single();

        Assert.Equal("kubernetes.io/hostname", spread.TextAt("topologyKey"));
        Assert.Equal("""["pod-template-hash"]""", spread["matchLabelKeys"]?.ToJsonString());
    }

    private static V1Secret Secret(byte[] chain, byte[] key) => new()
    {
        Metadata = new() { NamespaceProperty = "certs", Name = "site" },
        Data = new Dictionary<string, byte[]> { ["tls.crt"] = chain, ["tls.key"] = key },
    };

    private JsonNode Object(string kind, ProxyUser? user = null) =>
        GatewayObjects.Of(State, user ?? ProxyUser.Default, new()).Single(o => $"{o.Body["kind"]}" == kind).Body;

    private string Mounted() =>
        string.Concat(Object("Secret")["data"]!.AsObject().Select(f => Encoding.UTF8.GetString(Convert.FromBase64String($"{f.Value}"))));

    private async Task SetParameterAsync(string key, string value)
    {
        var data = new Dictionary<string, string> { [key] = value };
        Mesh.Objects.Items.Add(new V1ConfigMap { Metadata = new() { NamespaceProperty = "prod", Name = "p" }, Data = data });
        Gateway(Http, "infrastructure: {parametersRef: {group: '', kind: ConfigMap, name: p}}");
        await Mesh.SettleAsync();
    }

    private async Task ServeHttpsAsync(Func<string, byte[]> encode)
    {
        using var certs = new CertFactory();
        using var leaf = certs.Leaf(certs.Id("site"));
        using var key = leaf.GetECDsaPrivateKey()!;
        Mesh.Objects.Items.Add(Secret(encode(leaf.ExportCertificatePem()), encode(key.ExportPkcs8PrivateKeyPem())));
        const string From = "{group: gateway.networking.k8s.io, kind: Gateway, namespace: prod}";
        Mesh.Apply("ReferenceGrant", "g", $"{{from: [{From}], to: [{{group: '', kind: Secret}}]}}", "certs");
        Gateway($"{Http}, {Https}");
        await Mesh.SettleAsync();
        Assert.Equal(["http", "https"], Served);
    }
}
