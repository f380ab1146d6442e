using Konsul.Mesh.Bench.Certificates;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Pairs;

/// <summary>Traefik as the ingress gateway, in front of the reference pair's inbound HAProxy.</summary>
internal sealed class TraefikPair(PairSetup setup) : PeerPair(setup)
{
    public override string Name => "traefik";

    public override string Settings => "GOMAXPROCS=1, no access log or metrics; the sidecar is that of haproxy-tuned";

    public override string HopProtocol => "h2";

    public static TraefikPair Start(PairSetup setup)
    {
        var (outbound, inbound) = (FreePorts.Next(), FreePorts.Next());
        return new TraefikPair(setup)
        {
            Topology = setup.Topology,
            OutboundPort = outbound,
            InboundPort = inbound,
            Inbound = HaProxyPair.StartInbound(setup, inbound, HaProxyPair.Tuned),
            Outbound = Run(setup, outbound, inbound, $"rule: 'Host(`{MeshCertificates.ServerName}`)', tls: {{}}"),
        };
    }

    protected override ProgramProcess StartOutbound(PairSetup setup, int listen, int peer) =>
        Run(setup, listen, peer, "rule: 'PathPrefix(`/`)'");

    /// <summary>An empty value removes a header.</summary>
    private static ProgramProcess Run(PairSetup setup, int listen, int peer, string match)
    {
        var (routes, settings) = (Path.Combine(setup.Folder, $"routes-{listen}.yaml"), Path.Combine(setup.Folder, $"{listen}.yaml"));
        File.WriteAllText(routes, $$"""
            tls:
              stores:
                default:
                  defaultCertificate: { certFile: {{setup.Certificates.Server}}, keyFile: {{setup.Certificates.ServerKey}} }
              options:
                default: { minVersion: VersionTLS13, disableSessionTickets: true }
            http:
              routers:
                api: { {{match}}, middlewares: [edits], service: api }
              middlewares:
                edits:
                  headers:
                    customRequestHeaders:
                      x-gateway: edge
                      baggage: ""
                      forwarded: ""
                      x-forwarded-client-cert: ""
                      x-forwarded-host: ""
                      x-forwarded-port: ""
                      x-real-ip: ""
                    customResponseHeaders: { strict-transport-security: max-age=31536000, server: "" }
              services:
                api:
                  loadBalancer: { serversTransport: mesh, servers: [{ url: "https://127.0.0.1:{{peer}}" }] }
              serversTransports:
                mesh:
                  serverName: {{MeshCertificates.ServerName}}
                  rootCAs: [{{setup.Certificates.Authority}}]
                  certificates: [{ certFile: {{setup.Certificates.Client}}, keyFile: {{setup.Certificates.ClientKey}} }]
            """);
        File.WriteAllText(settings, $$"""
            global: { checkNewVersion: false, sendAnonymousUsage: false }
            entryPoints:
              ingress: { address: "127.0.0.1:{{listen}}", transport: { lifeCycle: { graceTimeOut: 1s } } }
            providers:
              file: { filename: {{routes}}, watch: false }
            """);
        return ProgramProcess.StartMeasured("traefik", "traefik", [$"--configFile={settings}"], ("GOMAXPROCS", "1"));
    }
}
