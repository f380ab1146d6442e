using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using System.Text.RegularExpressions;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Manifests.Tests;

/// <summary>The guides' resources on a real API server with the Gateway API's own CRDs, and a controller with the chart's roles.</summary>
public sealed class GatewayResourceTests
{
    private const string Accepted = """conditions[?(@.type=="Accepted")].status""";
    private const string Resolved = """conditions[?(@.type=="ResolvedRefs")].reason""";

    /// <summary>The line for alice, in base64.</summary>
    private const string Users = "YWxpY2U6e1NIQX01ZW42RzZNZXpScm9UM1hLcWtkUE9tWS9CZlE9Cg==";

    /// <summary>What the guides have the reader add to the Gateway.</summary>
    private const string Additions = """
        [{"op":"add","path":"/spec/listeners/-","value":{"name":"db","protocol":"TLS","port":443,"hostname":"db.example.com",
          "tls":{"mode":"Passthrough"}}},
         {"op":"add","path":"/spec/allowedListeners","value":{"namespaces":{"from":"All"}}},
         {"op":"add","path":"/spec/infrastructure","value":{"parametersRef":{"group":"","kind":"ConfigMap","name":"edge"}}},
         {"op":"add","path":"/spec/tls","value":{"frontend":{"default":{"validation":{
          "caCertificateRefs":[{"group":"","kind":"ConfigMap","name":"client-ca"}]}}}}}]
        """;

    [Fact]
    public async Task ResourcesOfTheGuides_AreAccepted_AndFollowChanges()
    {
        await using var server = new CheckedServer();
        await using var cluster = new MemberCluster();
        await InstallAsync(server, cluster);

        await CreateWhatTheGuidesAssumeAsync(cluster);
        await ApplyGuidesAsync(cluster);

        await cluster.PrintsAsync($"-n prod get gateway edge -o jsonpath={{.status.listeners[*].{Accepted}}}", "True True True");
        await cluster.PrintsAsync("-n prod get gateway edge -o jsonpath={.status.attachedListenerSets}", "1");
        await cluster.PrintsAsync($"-n blog get listenerset blog -o jsonpath={{.status.{Accepted}}}", "True");
        await cluster.PrintsAsync($"-n prod get backendtlspolicy legacy -o jsonpath={{.status.ancestors[*].{Accepted}}}", "True");
        foreach (var route in (string[])["tlsroute db", "httproute shop", "httproute admin", "httproute to-https"])
        {
            const string Both = $"{{.status.parents[*].{Accepted}}},{{.status.parents[*].{Resolved}}}";
            await cluster.PrintsAsync($"-n prod get {route} -o jsonpath={Both}", "True,ResolvedRefs");
        }

        await server.ShowsAsync("kubernetes-gateways", "ok");
        await LeaveReplicasToAnAutoscalerAsync(cluster);

        await cluster.KubectlAsync("-n prod delete routefilter/office secret/shop-tls");
        await cluster.PrintsAsync($"-n prod get httproute admin -o jsonpath={{.status.parents[*].{Resolved}}}", "FilterNotFound");
        await server.ShowsAsync("kubernetes-gateways", "error", "Gateway prod/edge", "Secret prod/shop-tls does not exist");

        await cluster.KubectlAsync("-n prod delete gateway edge");
        await cluster.PrintsAsync($"-n blog get listenerset blog -o jsonpath={{.status.{Accepted}}}", "False");
        await cluster.PrintsAsync("-n prod get backendtlspolicy legacy -o jsonpath={.status.ancestors}", "[]");
    }

    [Fact]
    public async Task MigratedIngresses_AndTheTcpRoutesOfGatewayApi16_AreAccepted()
    {
        await using var server = new CheckedServer();
        await using var cluster = new MemberCluster();
        await InstallAsync(server, cluster);
        await CreateWhatTheGuidesAssumeAsync(cluster);
        await cluster.KubectlAsync("-n prod create secret generic users --from-literal=auth=alice:{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=");
        var ofGuide = Examples("ingress-nginx").First();

        await MigratedIngresses.AssertAcceptedAsync(cluster, "own", MigratedIngresses.OfManyHosts(ofGuide));
        await cluster.PrintsAsync("-n blog get secret own-konsul --ignore-not-found -o jsonpath={.data.users_prod_users_auth}", Users);
        foreach (var chart in MigratedIngresses.RenderedCharts())
            await MigratedIngresses.AssertAcceptedAsync(cluster, Path.GetFileNameWithoutExtension(chart), File.ReadAllText(chart));

        await AttachTcpRouteAsync(cluster);
    }

    private static async Task InstallAsync(CheckedServer server, MemberCluster cluster)
    {
        var data = Environment.GetEnvironmentVariable("KONSUL_GATEWAY_API") ?? Path.Combine(Programs.Root, "..", "shared", "gateway-api");
        Assert.SkipUnless(Directory.Exists(data), "KONSUL_GATEWAY_API names no folder with the Gateway API's CRDs");
        await cluster.KubectlAsync($"apply --server-side -f {Path.Combine(data, "crds")}");
        await cluster.KubectlAsync("wait --for=condition=Established crd --all");
        await server.InstallOnAsync(cluster);
    }

    /// <summary>The CRDs at hand predate that release, so this one stands in for its only version.</summary>
    private static async Task AttachTcpRouteAsync(MemberCluster cluster)
    {
        await cluster.ApplyAsync("""
            apiVersion: apiextensions.k8s.io/v1
            kind: CustomResourceDefinition
            metadata:
              name: tcproutes.gateway.networking.k8s.io
              annotations:
                api-approved.kubernetes.io: unapproved
                gateway.networking.k8s.io/bundle-version: v1.6.0
                gateway.networking.k8s.io/channel: standard
            spec:
              group: gateway.networking.k8s.io
              scope: Namespaced
              names: {kind: TCPRoute, plural: tcproutes}
              versions:
              - {name: v1, served: true, storage: true, subresources: {status: {}},
                 schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
            """);
        await cluster.KubectlAsync("wait --for=condition=Established crd --all");
        await cluster.ApplyAsync("""
            apiVersion: gateway.networking.k8s.io/v1
            kind: Gateway
            metadata: {name: db}
            spec: {gatewayClassName: konsul, listeners: [{name: db, protocol: TCP, port: 5432}]}
            ---
            apiVersion: gateway.networking.k8s.io/v1
            kind: TCPRoute
            metadata: {name: db}
            spec: {parentRefs: [{name: db}], rules: [{backendRefs: [{name: db, port: 5432}]}]}
            """, "prod");
        await cluster.PrintsAsync($"-n prod get tcproute db -o jsonpath={{.status.parents[*].{Accepted}}}", "True");
    }

    private static IEnumerable<string> Examples(string guide)
    {
        var text = File.ReadAllText(Path.Combine(Programs.Root, "docs", "guides", $"{guide}.md"));
        return Regex.Matches(text, "```yaml\n(apiVersion: (?!cert-manager).*?)```", RegexOptions.Singleline).Select(m => m.Groups[1].Value);
    }

    private static async Task LeaveReplicasToAnAutoscalerAsync(MemberCluster cluster)
    {
        const string Replicas = "-n prod get deployment edge-konsul -o jsonpath={.spec.replicas},{.spec.template.spec.priorityClassName}";
        await cluster.PrintsAsync(Replicas, "3,");

        await cluster.KubectlAsync("""-n prod patch configmap edge -p {"data":{"replicas":"auto","priorityClassName":"a"}}""");
        await cluster.PrintsAsync(Replicas, "3,a");

        await cluster.KubectlAsync("-n prod scale deployment edge-konsul --replicas=5");
        await cluster.KubectlAsync("""-n prod patch configmap edge -p {"data":{"priorityClassName":"b"}}""");
        await cluster.PrintsAsync(Replicas, "5,b");
    }

    private static async Task CreateWhatTheGuidesAssumeAsync(MemberCluster cluster)
    {
        using var certs = new CertFactory();
        using var leaf = certs.Leaf(certs.Id("site"));
        using var key = leaf.GetECDsaPrivateKey()!;
        var (chainPem, keyPem) = (leaf.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem());
        var pair = new Dictionary<string, string> { ["tls.crt"] = chainPem, ["tls.key"] = keyPem };
        var roots = new Dictionary<string, string> { ["ca.crt"] = certs.Root.ExportCertificatePem() };
        foreach (var (ns, name) in new[] { ("prod", "shop-tls"), ("blog", "blog-tls") })
        {
            await cluster.KubectlAsync($"create namespace {ns}");
            await ApplyAsync(new { apiVersion = "v1", kind = "Secret", metadata = new { name }, stringData = pair }, ns);
        }

        foreach (var name in (string[])["client-ca", "legacy-ca"])
            await ApplyAsync(new { apiVersion = "v1", kind = "ConfigMap", metadata = new { name }, data = roots }, "prod");
        foreach (var service in (string[])["web 80", "api 80", "admin 80", "legacy 443", "login 4180", "db 5432"])
            await cluster.KubectlAsync($"-n prod create service clusterip {service.Replace(" ", " --tcp=")}");

        Task ApplyAsync(object item, string ns) => cluster.ApplyAsync(JsonSerializer.Serialize(item), ns);
    }

    private static async Task ApplyGuidesAsync(MemberCluster cluster)
    {
        string[] guides = ["gateway-api", "gateway-policies", "ingress-nginx"];
        foreach (var example in guides.SelectMany(Examples))
            await cluster.ApplyAsync(example, example.Contains("namespace: blog", StringComparison.Ordinal) ? "blog" : "prod");

        await cluster.KubectlAsync($"-n prod patch gateway edge --type=json -p {Regex.Replace(Additions, @"\s", "")}");
        await cluster.ApplyAsync("""
            apiVersion: gateway.networking.k8s.io/v1
            kind: HTTPRoute
            metadata: {name: legacy}
            spec: {parentRefs: [{name: edge}], rules: [{backendRefs: [{name: legacy, port: 443}]}]}
            """, "prod");
    }
}
