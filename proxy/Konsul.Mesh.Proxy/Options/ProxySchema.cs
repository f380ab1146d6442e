using System.Reflection;
using Konsul.Mesh.Hosting.Options;

namespace Konsul.Mesh.Proxy.Options;

/// <summary>The options of konsul-proxy, as users, the environment and the file name them.</summary>
internal static class ProxySchema
{
    public static OptionSchema Create() => new OptionSchema("konsul-proxy", "Carries the traffic of one workload over the mesh.", Version)
        .AddCommon()
        .Add(
            OptionSpec.List("server", "Control plane servers", "127.0.0.1:8503") with
            {
                Placeholder = "HOST:PORT,…",
                Check = CheckServer,
            },
            OptionSpec.Secret("token", "Token sent to the control plane"),
            OptionSpec.Text("node", "Catalog node; default: the host name, or with --sidecar-for the server's node that has the service"),
            OptionSpec.Text("ca-cert", "Roots that vouch for the servers; without it the first server's roots are taken on trust") with { Placeholder = "FILE" },
            OptionSpec.Listen("admin-addr", "Metrics, readiness and what is in force", "127.0.0.1:9090"),
            OptionSpec.Listen("agent-addr", "Agent API for the workload; loopback only", "127.0.0.1:8502") with { Check = CheckLoopback },
            OptionSpec.Text("cache-dir", "Keep the last configuration and certificate here, to start without a control plane") with { Placeholder = "DIR" },
            OptionSpec.Text("hot-restart", "Unix socket at which a new process of the same command takes over this one's ports") with { Placeholder = "FILE" },
            OptionSpec.List("redis", "Redis in which proxies share rate limits and sessions; without it each proxy keeps limits by itself") with
            {
                Placeholder = "HOST:PORT,…",
                Check = CheckServer,
            },
            OptionSpec.Flag("redis-tls", "Speak TLS with Redis"),
            OptionSpec.Text("redis-ca-cert", "Roots that vouch for Redis; default: the system's") with { Placeholder = "FILE" },
            OptionSpec.Text("redis-user", "ACL user for Redis; default: its default user") with { Placeholder = "NAME" },
            OptionSpec.Secret("redis-password", "Password for Redis"),
            OptionSpec.Text("redis-prefix", "Begins the names of the keys in Redis", "konsul:") with { Placeholder = "TEXT" },
            OptionSpec.Integer("redis-db", "Database in Redis; a Redis Cluster has none but 0", 0, 0, ushort.MaxValue),
            OptionSpec.Duration("redis-timeout", "Longest wait for an answer of Redis", "50ms"),
            OptionSpec.Choice("fastest-lane", "No request takes a faster lane; changes nothing but what it costs", "fast", "fast", "direct", "pipeline"),
            OptionSpec.Flag("pin-event-loops", "Keep each event loop on one core; for a proxy that has its cores to itself"),
            OptionSpec.Choice("kmux", "Whether kmux/1 is spoken instead of HTTP/2 with sidecars that know it", "true", "true", "false"),
            OptionSpec.Duration("drain-timeout", "Longest wait for traffic in flight at the end", "30s"))
        .Add(LimitOptions.Options)
        .Verb("sidecar", "Stand beside one service",
            OptionSpec.Text("sidecar-for", "The service id whose sidecar this is; its registration is in the catalog") with { Placeholder = "SERVICE_ID" },
            OptionSpec.Text("service", "Register this service, and deregister it at the end") with { Placeholder = "NAME" },
            OptionSpec.Integer("service-port", "Where the app listens on this machine", null, 1, ushort.MaxValue),
            OptionSpec.Text("service-id", "Id of the service; default NAME-ADDRESS-PORT") with { Placeholder = "ID" },
            OptionSpec.Text("service-address", "Address announced to peers; default: the inbound listener's, else the one that reaches the server"),
            OptionSpec.Choice("protocol", "What the app speaks", "auto", "auto", "tcp", "http", "http2", "grpc"),
            OptionSpec.List("upstream", "A service that the app calls, and the local port for it; may be repeated") with
            {
                Placeholder = "NAME:LOCAL_PORT[:DATACENTER]",
                Check = text => UpstreamOption.TryParse(text, out _, out var reason) ? null : reason,
            },
            OptionSpec.Listen("inbound-addr", "Where peers connect; default: allotted by the server"),
            OptionSpec.Listen("outbound-addr", "Listener that routes by Host", DefaultOutbound),
            TrustedHops("Entries at the end of X-Forwarded-For that are believed in the app's requests"),
            ForwardClientCertificate)
        .Verb("gateway", "Stand at the mesh's border: let callers in (ingress), stand for services outside (terminating), or lead to other datacenters (mesh)",
            OptionSpec.Choice("kind", "Kind of gateway", null, "mesh", "ingress", "terminating"),
            OptionSpec.Text("service", "Name of the gateway's service and of its config entry") with { Placeholder = "NAME" },
            OptionSpec.Text("listen", "Where to listen; default 0.0.0.0. Terminating and mesh: port 8443. Ingress: the ports are the entry's, one given here is announced") with
            {
                Placeholder = "ADDR[:PORT]",
                Check = text => GatewayOptions.TryParse(text, 0, out _) ? null : $"must be an IP address or a name of this machine, with or without a port, not \"{text}\"",
            },
            OptionSpec.Text("service-id", "Id of the gateway; default NAME, its address, PORT") with { Placeholder = "ID" },
            OptionSpec.Text("service-address", "Address announced in the catalog; default: the one listened on, else the one that reaches the server"),
            OptionSpec.Text("cert-file", "Ingress: certificate for TLS ports whose entry names none, PEM with its chain; default: one of the mesh's own CA") with { Placeholder = "FILE" },
            OptionSpec.Text("key-file", "The key of --cert-file, PEM") with { Placeholder = "FILE" },
            OptionSpec.Duration("session-ttl", "Ingress: keep sessions of callers in --redis for so long after their last request; default: none", "0s"),
            TrustedHops("Ingress: proxies in front whose X-Forwarded-For is believed"),
            ForwardClientCertificate);

    public const string DefaultOutbound = "127.0.0.1:15001";

    private static string Version { get; } =
        typeof(ProxySchema).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion ?? "0";

    private static OptionSpec ForwardClientCertificate { get; } =
        OptionSpec.Flag("forward-client-cert", "Keep what those of --trusted-hops say in X-Forwarded-Client-Cert, instead of removing it");

    private static OptionSpec TrustedHops(string help) => OptionSpec.Integer("trusted-hops", help, 0, 0, 100);

    private static string? CheckServer(string text) =>
        HostPort.TryParse(text, out var address) && address is { Host.Length: > 0, Port: > 0 } ? null : $"must be HOST:PORT, not \"{text}\"";

    private static string? CheckLoopback(string text) =>
        HostPort.TryParse(text, out var address) && address is { IsListenable: true, Host.Length: > 0 } && System.Net.IPAddress.IsLoopback(address.ToEndPoint().Address)
            ? null
            : $"must be a loopback address and a port, because whoever reaches it acts with this proxy's token, not \"{text}\"";
}
