using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Platforms;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Control.AgentApi;

namespace Konsul.Mesh.Proxy.Sidecar.Options;

/// <summary>The options of konsul-proxy, for flags, environment variables and the config file.</summary>
internal static class ProxySchema
{
    public static OptionSchema Create() => new OptionSchema(
            "konsul-proxy", "Runs a Konsul Mesh sidecar proxy, gateway or node agent.", ProxyExecutable.Version)
        .AddCommon()
        .Add(
            OptionSpec.List("server", "Control plane server addresses", "127.0.0.1:8503") with
            {
                Placeholder = "HOST:PORT,…",
                Check = CheckServer,
            },
            OptionSpec.Secret("token", "ACL token for the control plane"),
            OptionSpec.Text("token-file", "File containing the ACL token, used if --token is not set; reread when it changes") with
            {
                Placeholder = "FILE",
            },
            OptionSpec.Text("login-method", "ACL auth method to log in with, instead of using a fixed token") with { Placeholder = "NAME" },
            OptionSpec.Text("login-bearer-token-file", "File containing the bearer token for --login-method; reread at each login") with
            {
                Placeholder = "FILE",
            },
            OptionSpec.Text(
                "node", "Catalog node name; default: the host name, or with --sidecar-for the server's node that has the service"),
            FirstContact.RootsOption,
            IssuerRoots.Option,
            FirstContact.InsecureOption,
            OptionSpec.Listen("admin-addr",
                "Admin API address: metrics, readiness and config dump; a free port if the default is in use", "127.0.0.1:9090"),
            Networks(AdminAccess.ReadOption, "CIDR ranges that may read all of the admin API; others get only probes and metrics"),
            Networks(AdminAccess.WriteOption, "CIDR ranges that may use all of the admin API, such as POST /drain; default: this machine"),
            OptionSpec.List("allowed-hosts",
                "Host names that the admin and agent APIs accept besides IP addresses, localhost and the machine's name") with
            {
                Placeholder = "NAME,…",
                Check = text => Uri.CheckHostName(text) == UriHostNameType.Dns
                    ? null
                    : $"must be a host name without a port, not \"{text}\"",
            },
            OptionSpec.Listen("agent-addr", "Local agent API address; loopback only; a free port if the default is in use",
                "127.0.0.1:8502") with
            {
                Check = CheckLoopback,
            },
            LentRoutes.Option("the proxy's token", defaultText: null),
            OptionSpec.Text("cache-dir",
                "Cache the last configuration and certificate here, so the proxy can start without the control plane") with
            {
                Placeholder = "DIR",
            },
            OptionSpec.Text("state-dir",
                "Keep the roots that the proxy has learned here instead of in --cache-dir, so that they outlast a reboot") with
            {
                Placeholder = "DIR",
            },
            OptionSpec.Text("hot-restart",
                "Unix socket for hot restart: a new process started with the same path takes over the listeners") with
            {
                Placeholder = "FILE",
            })
        .Add(RedisOptionsReader.Options)
        .Add(
            OptionSpec.Choice(
                "fastest-lane", "Fastest data path that requests may take; pipeline also rejects a few HTTP/2 requests in another way",
                "fast", "fast", "pipeline"),
            OptionSpec.Flag("pin-event-loops", "Pin each event loop to a CPU core; use only with dedicated cores"),
            OptionSpec.Choice("kmux", "Use kmux/1 instead of HTTP/2 with peers that support it", "true", "true", "false"),
            OptionSpec.Choice(
                "report-traffic", "Report traffic to the servers, for stat, edges, tap, rehearsal and the UI", "true", "true", "false"),
            OptionSpec.Choice("report-paths", "Include request paths in reports, and paths and headers in taps", "true", "true", "false"),
            OptionSpec.Duration("drain-timeout", "Maximum time to drain in-flight traffic on shutdown", "30s"))
        .Add(TracingOptionsReader.Options)
        .Add(LimitOptions.Options)
        .Verb("sidecar", "Run a sidecar proxy for a service",
        [
            .. Instance,
            OptionSpec.Text("service-socket", "Unix socket of the app; replaces --service-port, and costs less CPU") with
            {
                Placeholder = "FILE",
                Check = text => text.StartsWith('/') ? CheckSocketPath(text) : "must be an absolute path",
            },
            OptionSpec.Text("server-socket", "Unix socket that leads to the servers, such as Nomad's; replaces --server") with
            {
                Placeholder = "FILE",
                Check = CheckSocketPath,
            },
            OptionSpec.Text("check-http", "HTTP health check of the app, such as /health; the default port is --service-port") with
            {
                Placeholder = "[:PORT]/PATH",
            },
            OptionSpec.Duration("check-interval", "Interval of --check-http", "10s"),
            OptionSpec.Duration("check-timeout", "Timeout of --check-http", "5s"),
            OptionSpec.Choice("protocol", "Protocol of the app", "auto", "auto", "tcp", "http", "http2", "grpc"),
            OptionSpec.List("upstream", "Upstream service and the local port that exposes it; may be repeated") with
            {
                Placeholder = "[NAMESPACE/]NAME[@PEER]:LOCAL_PORT[:DATACENTER]",
                Check = text => UpstreamOption.TryParse(text, out _, out var reason) ? null : reason,
            },
            AppUserOption.Option,
            PrepareHost,
            AppSourceOption.Option,
            OptionSpec.Listen("inbound-addr", "Address of the inbound mTLS listener; default: assigned by the server"),
            OptionSpec.Listen("outbound-addr", "Address of the outbound listener, which routes by Host header", DefaultOutbound),
            HealthAddress,
            OptionSpec.Text("app-probes", "JSON object of Kubernetes probe handlers, which --health-addr runs at /app-health/NAME") with
            {
                Placeholder = "JSON",
            },
            OptionSpec.Text("app-probe-host", "Host that --app-probes connect to", "127.0.0.1") with
            {
                Placeholder = "HOST",
                Check = text => Uri.CheckHostName(text) == UriHostNameType.Unknown
                    ? $"must be a host name or an IP address, not \"{text}\""
                    : null,
            },
            OptionSpec.Choice(
                CaptureCheck.Option,
                "Start only once the CNI plugin captures the pod's traffic; names what holds back the app until then",
                "off", "off", CaptureCheck.PostStart, CaptureCheck.StartupProbe),
            TrustedHops("Number of trailing X-Forwarded-For entries to trust in the app's requests"),
            ForwardClientCertificate,
            .. SecretOptions.Options,
            .. WorkloadOptions.Options,
        ])
        .Verb(WorkloadOptions.XdsVerb, "Serve xDS and certificates to a gRPC app, which then needs no proxy",
        [
            OptionSpec.Text("dir", "Directory for bootstrap.json, the certificates and the xDS socket") with { Placeholder = "DIR" },
            .. Instance,
            HealthAddress,
            .. SecretOptions.Options,
            .. WorkloadOptions.Options,
        ])
        .Verb("gateway", "Run an ingress, terminating or mesh gateway",
        [
            OptionSpec.Choice("kind", "Gateway kind", null, "mesh", "ingress", "terminating"),
            OptionSpec.Text("service", "Name of the gateway service and its config entry") with { Placeholder = "NAME" },
            OptionSpec.Text("listen",
                "Bind address; default: 0.0.0.0:8443. Ingress binds its config entry's ports and only advertises a port given here") with
            {
                Placeholder = "ADDR[:PORT]",
                Check = text => GatewayOptions.TryParse(text, 0, out _)
                    ? null
                    : $"must be an IP address or a local host name, with an optional port, not \"{text}\"",
            },
            OptionSpec.Text("service-id", "Gateway instance ID; default: NAME-ADDRESS-PORT") with { Placeholder = "ID" },
            OptionSpec.Text("service-address",
                "Address advertised in the catalog; default: the bind address, else the local address that reaches the server"),
            OptionSpec.Text("wan-address",
                "Mesh: where other datacenters reach this gateway, such as a load balancer; default: its advertised address") with
            {
                Placeholder = "HOST[:PORT]",
            },
            OptionSpec.Text("cert-file",
                "Ingress: PEM certificate chain for TLS listeners that configure none; default: a certificate from the mesh CA") with
            {
                Placeholder = "FILE",
            },
            OptionSpec.Text("key-file", "Ingress: PEM private key for --cert-file") with { Placeholder = "FILE" },
            OptionSpec.Duration("session-ttl", "Ingress: idle lifetime of client sessions stored in --redis; 0s disables sessions", "0s"),
            OptionSpec.Integer("response-cache-mib", "Ingress: size of the in-memory response cache, in MiB; 0 disables it", 0),
            OptionSpec.Integer("max-request-bytes", "Ingress: size limit of request bodies, unless a route sets its own; 0 for none", 0),
            OptionSpec.Flag("compress", "Ingress: compress text responses with gzip, unless a route says otherwise"),
            OptionSpec.Text("acme-webroot", "Ingress: directory from which to serve the HTTP-01 challenges of an ACME client") with
            {
                Placeholder = "DIR",
            },
            HealthAddress,
            PrepareHost,
            .. ClientHeaderOptions.Specs,
            TrustedHops("Ingress: number of trusted proxies in front that append to X-Forwarded-For"),
            ForwardClientCertificate,
        ])
        .Verb(ProxyExecutable.AgentVerb, "Run a node agent, which has options of its own")
        .Verb(WaitOptions.Verb, "Wait until a running proxy is ready",
            OptionSpec.Listen("health-addr", "The proxy's --health-addr; if it has none, give its --admin-addr", "127.0.0.1:20200"),
            OptionSpec.Duration("timeout", "Maximum time to wait", "2m"))
        .RequireValue(
            "ca-cert", "issuer-root", "redis-tls", "redis-ca-cert", "cert-file", "key-file", "inbound-addr", AdminAccess.WriteOption,
            LentRoutes.OptionName, AppUserOption.OptionName);

    public const string PrepareHostOption = "prepare-host";

    public const string DefaultOutbound = "127.0.0.1:15001";

    private static OptionSpec[] Instance =>
    [
        OptionSpec.Text("sidecar-for", "ID of a registered service instance to proxy for") with
        {
            Placeholder = "[NAMESPACE/]SERVICE_ID",
        },
        OptionSpec.Text("pod", "Kubernetes pod whose catalog node has --sidecar-for; the proxy waits for it to be registered") with
        {
            Placeholder = "NAMESPACE/NAME",
            Check = text => text.Split('/') is [var ns, { Length: > 0 }] && Names.CheckName(ns) is null
                ? null
                : $"must be NAMESPACE/NAME, not \"{text}\"",
        },
        OptionSpec.Text("service", "Register a service with this name, and deregister it on shutdown") with
        {
            Placeholder = "[NAMESPACE/]NAME",
        },
        OptionSpec.Integer("service-port", "Local port of the app; without one, the service only calls others", null, 1, ushort.MaxValue),
        OptionSpec.Text("service-id", "Service instance ID; default: NAME-ADDRESS-PORT") with { Placeholder = "ID" },
        OptionSpec.Text("service-address",
            "Address advertised to peers; default: the inbound address, else the local address that reaches the server"),
        OptionSpec.List("service-tags", "Tags of the service instance; may be repeated") with { Placeholder = "TAG,…" },
        .. GuardOptions.Specs,
    ];

    private static OptionSpec ForwardClientCertificate { get; } =
        OptionSpec.Flag(
            "forward-client-cert", "Keep the X-Forwarded-Client-Cert entries of the --trusted-hops proxies instead of removing them");

    private static OptionSpec HealthAddress => HealthAddressOption.Option;

    private static OptionSpec PrepareHost { get; } = OptionSpec.Flag(
        PrepareHostOption, "As root: copy the token beside --config to --token-file, install the rules for --app-user, and exit");

    private static OptionSpec TrustedHops(string help) => OptionSpec.Integer("trusted-hops", help, 0, 0, 100);

    private static OptionSpec Networks(string name, string help) => OptionSpec.List(name, help) with
    {
        Placeholder = "CIDR,…",
        Check = text => System.Net.IPNetwork.TryParse(text, out _) ? null : $"must be a CIDR range such as 10.0.0.0/8, not \"{text}\"",
    };

    private static string? CheckServer(string text) =>
        HostPort.TryParse(text, out var address) && address is { Host.Length: > 0, Port: > 0 }
            ? null
            : $"must be HOST:PORT, not \"{text}\"";

    private static string? CheckLoopback(string text) =>
        HostPort.TryParse(text, out var address) && address is { IsListenable: true, Host.Length: > 0 }
            && System.Net.IPAddress.IsLoopback(address.ToEndPoint().Address)
            ? null
            : $"must be a loopback address and port (its clients use the proxy's ACL token), not \"{text}\"";

    private static string? CheckSocketPath(string path) => System.Text.Encoding.UTF8.GetByteCount(path) > Platform.MaxSocketPathBytes
        ? $"must be a path of at most {Platform.MaxSocketPathBytes} bytes"
        : null;
}
