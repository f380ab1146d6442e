using System.Text.Json.Nodes;
using k8s.Models;
using Konsul.Mesh.Injection;
using Konsul.Mesh.Kubernetes.Gateways;
using Konsul.Mesh.Kubernetes.Platforms;
using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Kubernetes.Tests.Resources;
using Konsul.Mesh.Model.Platforms;

namespace Konsul.Mesh.Kubernetes.Tests.Gateways;

/// <summary>TLS and TCP listeners, client certificates and ListenerSets.</summary>
public sealed class ListenerTests : GatewayFixture
{
    private const string Https = "protocol: HTTPS, tls: {certificateRefs: [{name: site}]}";
    private const string Roots = "caCertificateRefs: [{group: '', kind: ConfigMap, name: ca}]";
    private const string AllSets = "allowedListeners: {namespaces: {from: All}}";

    public ListenerTests() => AddCertificates();

    [Theory]
    [InlineData("protocol: TCP", "TCPRoute", "tcp", 0)]
    [InlineData("protocol: TLS, tls: {mode: Passthrough}", "TLSRoute", "tls", 0)]
    [InlineData("protocol: TLS, tls: {certificateRefs: [{name: site}]}", "TLSRoute", "tls", 1)]
    public async Task ListenerForConnections_TakesOnlyItsKindOfRoute(string listener, string kind, string protocol, int certificates)
    {
        Gateway($"{{name: l, port: 5432, {listener}}}");
        var (own, other) = (Route("own", $"rules: [{{{ToApi}}}]", kind: kind), Route("other", $"rules: [{{{ToApi}}}]"));
        await Mesh.SettleAsync();

        Assert.Equal((protocol, certificates), (Entry.Listeners.Single().Protocol, Entry.Listeners.Single().CertFiles.Length));
        Assert.Equal(("True", "prod/api"), (ResourceHarness.Condition(own, "Accepted"), FirstRule.Splits.Single().Service));
        Assert.StartsWith("NotAllowedByListeners", ResourceHarness.Condition(other, "Accepted"));
    }

    [Fact]
    public async Task ClientCertificates_OfAPort_ReplaceTheDefault()
    {
        var lenient = $"{{port: 8443, tls: {{validation: {{{Roots}, mode: AllowInsecureFallback}}}}}}";
        Gateway(
            $"{Http}, {{name: a, port: 443, {Https}}}, {{name: b, port: 8443, {Https}}}, {{name: c, port: 9443, {Https}}}",
            $"tls: {{frontend: {{default: {{validation: {{{Roots}}}}}, perPort: [{lenient}, {{port: 9443, tls: {{}}}}]}}}}");
        await Mesh.SettleAsync();

        var settings = Entry.Listeners.Select(listener => (IsMounted(listener.ClientCaFile), listener.AllowUnverifiedClients));
        Assert.Equal([(false, false), (true, false), (true, true), (false, false)], settings);
        Assert.StartsWith("ConfigurationChanged", Reason(Status(), "InsecureFrontendValidationMode"));
    }

    [Theory]
    [InlineData("kind: ConfigMap, name: gone", "InvalidCACertificateRef")]
    [InlineData("kind: Service, name: api", "InvalidCACertificateKind")]
    [InlineData("kind: ConfigMap, name: ca, namespace: other", "RefNotPermitted")]
    public async Task ClientRoots_ThatAreInvalid_CloseTheListener(string reference, string reason)
    {
        AddCertificates("other");
        Gateway(
            $"{Http}, {{name: a, port: 443, {Https}}}",
            $"tls: {{frontend: {{default: {{validation: {{caCertificateRefs: [{{group: '', {reference}}}]}}}}}}}}");
        await Mesh.SettleAsync();

        Assert.Equal(["http"], Served);
        Assert.StartsWith("NoValidCACertificate", Reason(Status()["listeners"]![1], "Accepted"));
        Assert.StartsWith(reason, Reason(Status()["listeners"]![1], "ResolvedRefs"));
    }

    [Theory]
    [InlineData("name: site", "ResolvedRefs")]
    [InlineData("name: gone", "InvalidClientCertificateRef")]
    [InlineData("name: site, namespace: other", "RefNotPermitted")]
    public async Task CertificateForBackends_IsMountedOnlyIfItIsValid(string reference, string reason)
    {
        AddCertificates("other");
        Gateway(Http, $"tls: {{backend: {{clientCertificateRef: {{{reference}}}}}}}");
        await Mesh.SettleAsync();

        Assert.StartsWith(reason, Reason(Status(), "ResolvedRefs"));
        Assert.Equal(reason == "ResolvedRefs", IsMounted(Entry.BackendCertFile));
    }

    [Theory]
    [InlineData("", "prod", "NotAllowed")]
    [InlineData("allowedListeners: {namespaces: {from: Same}}", "shop", "NotAllowed")]
    [InlineData("allowedListeners: {namespaces: {from: Same}}", "prod", "Accepted")]
    [InlineData(AllSets, "shop", "Accepted")]
    public async Task ListenerSet_JoinsOnlyAGatewayThatAllowsIt(string allowed, string ns, string reason)
    {
        Gateway(Http, allowed);
        Set("s", "{name: http, protocol: HTTP, port: 80, hostname: a.test}", ns);
        await Mesh.SettleAsync();

        var count = reason == "Accepted" ? 1 : 0;
        Assert.StartsWith(reason, Reason(StatusOfSet("s"), "Accepted"));
        Assert.Equal((count + 1, count), (Served.Count(), (int)Status()["attachedListenerSets"]!));
    }

    [Fact]
    public async Task ListenerSet_CannotTakeAnOlderListenersHost_OrAnotherNamespacesSecret()
    {
        Gateway(Http, AllSets);
        Set("older", "{name: l, protocol: HTTP, port: 80, hostname: a.test}", "shop");
        Set("newer", "{name: l, protocol: HTTP, port: 80, hostname: a.test}, {name: m, protocol: TCP, port: 80}, "
            + "{name: n, protocol: HTTPS, port: 443, tls: {certificateRefs: [{name: site, namespace: prod}]}}, "
            + "{name: o, protocol: HTTP, port: 80, hostname: b.test}", "other");
        await Mesh.SettleAsync();

        var listeners = StatusOfSet("newer")["listeners"]!;
        Assert.Equal(["http", "shop/older/l", "other/newer/o"], Served);
        Assert.StartsWith("HostnameConflict", Reason(listeners[0], "Conflicted"));
        Assert.StartsWith("ProtocolConflict", Reason(listeners[1], "Conflicted"));
        Assert.StartsWith("RefNotPermitted", Reason(listeners[2], "ResolvedRefs"));
        Assert.DoesNotContain("shop", listeners.ToJsonString());
        Assert.Empty(State.Files.All);
    }

    [Fact]
    public async Task ListenerSet_ThatSucceedsAnotherTeams_DoesNotGetItsCertificate()
    {
        Gateway(Http, AllSets);
        Set("s", $"{{name: l, port: 443, {Https}}}", "prod");
        await Mesh.SettleAsync();
        var written = GatewayObjects.Of(State, ProxyUser.Default, new()).Single(item => item.Type == GatewayObjects.Secrets).Body;
        var mounted = k8s.KubernetesJson.Deserialize<V1Secret>(written.ToJsonString());
        mounted.Metadata.NamespaceProperty = "prod";
        Mesh.Objects.Items.AddRange(mounted, new V1Secret { Metadata = new() { NamespaceProperty = "other", Name = "site" } });

        Mesh.Delete("ListenerSet", "s");
        Set("s", $"{{name: l, port: 443, {Https}}}", "other");
        await Mesh.SettleAsync();

        Assert.Equal(("http", 0), (Served.Single(), State.Files.All.Count));
    }

    [Fact]
    public async Task Route_AttachesOnlyToTheListenersOfItsParent()
    {
        Gateway(Http, AllSets);
        Set("s", "{name: http, protocol: HTTP, port: 80, hostname: a.test}", "prod");
        Route("gateway", $"rules: [{{{ToApi}}}]");
        Mesh.Apply("HTTPRoute", "set", $"{{parentRefs: [{{kind: ListenerSet, name: s}}], rules: [{{{ToApi}}}]}}");
        await Mesh.SettleAsync();

        Assert.Equal(["http", "prod/s/http"], Routes.Select(route => route.Listeners.Single()).Order());
    }

    [Fact]
    public async Task Check_NamesAListenerThatADeletedSecretClosed()
    {
        var gateway = Gateway($"{Http}, {{name: https, port: 443, {Https}}}");
        await Mesh.SettleAsync();
        gateway.Status = Status();
        Assert.Empty(new GatewayChecker(Mesh.Gateways).Run());

        Mesh.Objects.Items.RemoveAll(item => item is V1Secret);
        await Mesh.SettleAsync();
        gateway.Status = Status();

        var finding = Assert.Single(new GatewayChecker(Mesh.Gateways).Run());
        Assert.Equal((PlatformSeverity.Error, "Gateway prod/edge"), (finding.Severity, finding.Subject));
        Assert.Equal("Listener https is closed.", finding.Message);
        Assert.Contains("Secret prod/site does not exist", $"{finding}");
    }

    [Fact]
    public async Task Check_WarnsOfPlaintext_WhileTheControllerMayNotListPolicies()
    {
        var gateway = Gateway(Http);
        await Mesh.SettleAsync();
        gateway.Status = Status();

        Mesh.Gateways.TlsPolicies.IsForbidden = true;

        var finding = Assert.Single(new GatewayChecker(Mesh.Gateways).Run());
        Assert.Equal((PlatformSeverity.Warning, "Gateway prod/edge"), (finding.Severity, finding.Subject));
        Assert.Contains("plaintext", finding.Message);
    }

    private bool IsMounted(string path) => State.Files.All.ContainsKey(Path.GetFileName(path));

    private CustomResource Set(string name, string listeners, string ns) =>
        Mesh.Apply("ListenerSet", name, $"{{parentRef: {{name: edge, namespace: prod}}, listeners: [{listeners}]}}", ns);

    private JsonObject StatusOfSet(string name) =>
        GatewayStatus.OfSet(State.Sets.Single(set => set.Resource.Name() == name), State, null, null, default);
}
