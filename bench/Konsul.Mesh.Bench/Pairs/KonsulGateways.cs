using System.Text.Json.Nodes;
using Konsul.Mesh.Bench.Certificates;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Bench.Pairs;

/// <summary>Configures and starts the gateway of a <see cref="KonsulPair"/>.</summary>
/// <param name="arguments">Extra arguments for the gateway.</param>
internal sealed class KonsulGateways(string bin, PairSetup setup, KonsulServer server, string[] arguments)
{
    private const string Parent = """ "Parent": {"Service": "web", "Datacenter": "dc1"} """;

    private const string HeaderEdits = """
        "RequestHeaders": {"Set": {"x-gateway": "edge"}, "Remove": ["baggage"]},
        "ResponseHeaders": {"Set": {"strict-transport-security": "max-age=31536000"}, "Remove": ["server"]}
        """;

    public async Task<KonsulSidecar> StartIngressAsync(int port, CancellationToken cancel)
    {
        await PutAsync(KonsulPair.HttpDefaults, cancel);
        await PutAsync($$"""
            {"Kind": "ingress-gateway", "Name": "web", "Listeners": [{
              "Port": {{port}}, "Protocol": "http", "TLS": {"Enabled": true},
              "Services": [{"Name": "api", "Hosts": ["{{MeshCertificates.ServerName}}"], {{HeaderEdits}} }]
            }]}
            """, cancel);
        string[] certificate = ["--cert-file", setup.Certificates.Server, "--key-file", setup.Certificates.ServerKey];
        return await StartAsync("web", ["--kind", "ingress", "--listen", "127.0.0.1", .. certificate], cancel);
    }

    /// <summary>With the entries that the Kubernetes controller writes for a Gateway and an HTTPRoute to pods without sidecars.</summary>
    public async Task<KonsulSidecar> StartGatewayAsync(int port, CancellationToken cancel)
    {
        if (setup.Topology == Topology.Authorizer)
        {
            await PutAsync(AuthorizerRules.ConfigEntry(setup.AppPort), cancel);
        }

        await PutAsync($$"""
            {"Kind": "attached-listeners", "Name": "web", {{Parent}},
              "Listeners": [{"Name": "https", "Port": {{port}}, "CertFiles": ["{{setup.Certificates.Server}}"]}]}
            """, cancel);
        await PutAsync($$"""
            {"Kind": "attached-route", "Name": "plain", {{Parent}}, "Listeners": ["https"],
              "Hostnames": ["{{MeshCertificates.ServerName}}"],
              "Rules": [{"Splits": [{"Service": "plain", "Weight": 100, {{HeaderEdits}} }]}],
              "Backends": [{"Service": "plain", "Addresses": ["127.0.0.1:{{setup.AppPort}}"]}]}
            """, cancel);
        return await StartAsync("web", ["--kind", "ingress", "--listen", "127.0.0.1"], cancel);
    }

    public async Task<KonsulSidecar> StartTerminatingAsync(CancellationToken cancel)
    {
        var external = new JsonObject { ["Name"] = "api", ["Address"] = "127.0.0.1", ["Port"] = setup.AppPort };
        await server.PutAsync("agent/service/register", external, cancel);
        await PutAsync(KonsulPair.HttpDefaults, cancel);
        await PutAsync("""{"Kind": "terminating-gateway", "Name": "egress", "Services": [{"Name": "api"}]}""", cancel);
        var port = FreePorts.Next();
        return await StartAsync("egress", ["--kind", "terminating", "--listen", $"127.0.0.1:{port}"], cancel) with { InboundPort = port };
    }

    private Task PutAsync(string entry, CancellationToken cancel) => server.PutAsync("config", JsonNode.Parse(entry), cancel);

    private Task<KonsulSidecar> StartAsync(string service, string[] role, CancellationToken cancel) => KonsulSidecar.StartGatewayAsync(
        bin, setup.Folder, service, server, ["--service", service, .. role, .. arguments], setup.Time, cancel);
}
