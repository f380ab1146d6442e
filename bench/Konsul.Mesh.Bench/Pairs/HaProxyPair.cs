using Konsul.Mesh.Bench.Certificates;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Bench.Pairs;

/// <summary>
/// Two HAProxy processes, one thread each. With h2 the hop is a few long-lived connections, with h1 one connection per request in flight, with tcp one for each of a
/// client's.
/// </summary>
internal sealed class HaProxyPair : PeerPair
{
    /// <summary>Performance settings from HAProxy's documentation; each helped or was neutral here.</summary>
    private const string Tuning = """
        expose-experimental-directives
          tune.fd.edge-triggered on
          tune.h2.initial-window-size 1048576
          tune.bufsize 32768
        """;

    /// <summary>Pools freed buffers instead of returning them to malloc, and turns off the debugging tags of Debian's build.</summary>
    public const string PoolTuning = "-dMglobal,no-tag";

    public const string Tuned = "tuned";

    /// <summary>Tests for the offer's settings, because 3.0 has removed its Upgrade header by then.</summary>
    private const string IgnoreH2c = "http-request del-header connection if { req.hdr(http2-settings) -m found }";

    private readonly string _program;
    private readonly string _hop;

    private HaProxyPair(PairSetup setup, string hop) : base(setup) => (_program, _hop) = (setup.HaProxy, hop);

    public override string Name => $"{_program}-{_hop}";

    public override string Settings => "1 process x nbthread 1 per side, http-reuse always, idle connections kept, TLS session cache off, "
        + (_hop == Tuned ? $"edge-triggered polling, HTTP/2 windows of 1 MiB, buffers of 32 KiB, {PoolTuning}" : "otherwise default settings");

    public override string HopProtocol => _hop switch
    {
        "h1" => "http/1.1",
        Tuned => "h2",
        _ => _hop,
    };

    /// <param name="hop">h2, tuned (h2 with <see cref="Tuning"/>), h1 or tcp.</param>
    public static HaProxyPair Start(PairSetup setup, string hop)
    {
        var (outbound, inbound) = (FreePorts.Next(), FreePorts.Next());
        return new HaProxyPair(setup, hop)
        {
            Topology = setup.Topology,
            OutboundPort = outbound,
            InboundPort = inbound,
            Inbound = StartInbound(setup, inbound, hop),
            Outbound = StartOutbound(setup, outbound, inbound, hop),
        };
    }

    protected override ProgramProcess StartOutbound(PairSetup setup, int listen, int peer) =>
        StartOutbound(setup with { Topology = Topology.Http }, listen, peer, _hop);

    private static string Alpn(string hop) => hop switch
    {
        "tcp" => "",
        "h1" => "alpn http/1.1",
        _ => "alpn h2",
    };

    public static ProgramProcess StartInbound(PairSetup setup, int listen, string hop) => Run(setup, "inbound", hop, $"""
        frontend mtls
          bind 127.0.0.1:{listen} ssl crt {setup.Certificates.Server} ca-file {setup.Certificates.Authority} verify required {Alpn(hop)}
          {(setup.Topology == Topology.Incident ? IncidentRules.HaProxyInbound : "")}
          default_backend app
        backend app
          server app 127.0.0.1:{setup.AppPort} {(setup.Topology == Topology.Grpc ? "proto h2" : "")}
        """);

    private static ProgramProcess StartOutbound(PairSetup setup, int listen, int peer, string hop) => Run(
        setup, $"outbound-{listen}", hop, $"""
        {Frontend(setup, listen, hop)}
        backend peer
          {(setup.Topology == Topology.Incident ? IncidentRules.HaProxyOutbound : "")}
          server peer {(setup.Topology is Topology.Gateway or Topology.Authorizer ? $"127.0.0.1:{setup.AppPort}" : Peer(setup.Certificates, peer, hop))}
        """);

    private static string Peer(MeshCertificates certificates, int port, string hop) =>
        $"127.0.0.1:{port} ssl crt {certificates.Client} ca-file {certificates.Authority} verify required "
        + $"verifyhost {MeshCertificates.ServerName} sni str({MeshCertificates.ServerName}) {Alpn(hop)}";

    /// <summary>
    /// The ingress frontend edits the same headers as a Konsul Mesh gateway, including those that it always replaces. The HTTP/1.1
    /// frontend ignores offers to upgrade to h2c, which HAProxy would turn into a tunnel and confirm with a false 101.
    /// </summary>
    private static string Frontend(PairSetup setup, int listen, string hop) => setup.Topology.IsEdge()
        ? $$"""
            backend unknown
              http-request return status 404
            frontend ingress
              bind 127.0.0.1:{{listen}} ssl crt {{setup.Certificates.Server}} alpn h2,http/1.1
              http-request set-header x-forwarded-for %[src]
              http-request set-header x-forwarded-proto https
              http-request del-header x-forwarded-client-cert
              http-request del-header x-forwarded-host
              http-request del-header x-forwarded-port
              http-request del-header x-real-ip
              http-request del-header forwarded
              http-request set-header x-gateway edge
              http-request del-header baggage
              {{(setup.Topology == Topology.Authorizer ? AuthorizerRules.HaProxyFrontend : "")}}
              http-response set-header strict-transport-security max-age=31536000
              http-response del-header server
              use_backend peer if { req.hdr(host),field(1,:) -i {{MeshCertificates.ServerName}} }
              default_backend unknown
            """
        : $"""
            frontend plain
              bind 127.0.0.1:{listen} {(setup.Topology == Topology.Grpc ? "proto h2" : "")}
              {(setup.Topology == Topology.Grpc || hop == "tcp" ? "" : IgnoreH2c)}
              default_backend peer
            """;

    private static ProgramProcess Run(PairSetup setup, string side, string hop, string sections)
    {
        var path = Path.Combine(setup.Folder, $"{side}.cfg");
        File.WriteAllText(path, $"""
            global
              nbthread 1
              maxconn {setup.MaxConnections}
              no strict-limits
              {(hop == Tuned ? Tuning : "")}
              {(setup.Topology == Topology.Authorizer ? AuthorizerRules.WriteHaProxyScript(setup) : "")}
              tune.ssl.cachesize 0
              ssl-default-bind-options ssl-min-ver TLSv1.3 no-tls-tickets
              ssl-default-server-options ssl-min-ver TLSv1.3 no-tls-tickets
            defaults
              mode {(hop == "tcp" ? "tcp" : "http")}
              timeout connect 5s
              timeout client 60s
              timeout server 60s
              {(hop == "tcp" ? "" : "http-reuse always")}
              default-server pool-purge-delay 1m
            {sections}

            """);
        return ProgramProcess.StartMeasured(
            $"{setup.HaProxy} {side}", setup.HaProxy, ["-db", "-q", .. hop == Tuned ? [PoolTuning] : Array.Empty<string>(), "-f", path]);
    }
}
