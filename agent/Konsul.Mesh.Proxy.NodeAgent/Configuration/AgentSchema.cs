using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Proxy.Control.AgentApi;

namespace Konsul.Mesh.Proxy.NodeAgent.Configuration;

/// <summary>The options of <c>konsul-proxy agent</c>. Defaults that a Consul configuration file can replace are in the help text.</summary>
internal static class AgentSchema
{
    public static OptionSchema Create() => new OptionSchema(
            "konsul-proxy agent", "Serves Consul's agent API, DNS and health checks for one node.", ProxyExecutable.Version)
        .AddCommon()
        .Add(
            OptionSpec.List("server", "Server addresses; the default port is 8503") with
            {
                Placeholder = "HOST[:PORT],…",
                Aliases = ["server-address"],
            },
            OptionSpec.Text("node", "Catalog node name; default: the host name") with { EnvironmentAliases = ["NODE_NAME"] },
            OptionSpec.Text("advertise-addr", "The node's address; default: the local address that reaches a server") with
            {
                Placeholder = "HOST",
                EnvironmentAliases = ["NODE_IP", "POD_IP"],
            },
            OptionSpec.List("node-meta", "Node metadata; may be repeated") with { Placeholder = "KEY:VALUE" },
            OptionSpec.Text("agent-addr", "HTTP API address; default: 127.0.0.1:8500, or 127.0.0.1:8502 with --service") with
            {
                Placeholder = "HOST:PORT",
                Aliases = ["agent-address"],
            },
            OptionSpec.Text("dns-addr", "DNS address, or off; default: 127.0.0.1:8600 if it is free") with { Placeholder = "HOST:PORT" },
            OptionSpec.Text("grpc-addr", "Address forwarded to the servers' gRPC port, or off; default: 127.0.0.1:8503 if it is free") with
            {
                Placeholder = "HOST:PORT",
            },
            OptionSpec.List("allowed-hosts", "Host names that browsers may use besides IP addresses and localhost") with
            {
                Placeholder = "NAME,…",
            },
            OptionSpec.Secret("token", "The agent's own ACL token, which needs node:write on its node; never used for callers"),
            OptionSpec.Text("token-file", "File containing --token; reread when it changes") with { Placeholder = "FILE" },
            OptionSpec.Text("login-method", "ACL auth method to log in with, instead of --token") with { Placeholder = "NAME" },
            OptionSpec.Text("login-bearer-token-file", "File containing the bearer token for --login-method") with { Placeholder = "FILE" },
            OptionSpec.Secret("default-token", "ACL token for requests and MQTT devices that present none"),
            LentRoutes.Option("--default-token", "basic"),
            FirstContact.RootsOption,
            IssuerRoots.Option,
            FirstContact.InsecureOption,
            OptionSpec.Flag("insecure-no-acl", "Serve other hosts even if ACLs are off or allow by default, so that they control the mesh"),
            OptionSpec.Text("cache-dir", "Keep registrations, the cache and the write queue here across restarts") with
            {
                Placeholder = "DIR",
            },
            OptionSpec.Integer("cache-size", "Maximum number of cached responses", 1000, 10, 1_000_000),
            OptionSpec.Text("memory-limit", "Memory budget; the cache and the write queue may each fill an eighth", "50Mi") with
            {
                Placeholder = "SIZE",
            },
            OptionSpec.Duration("sync-interval", "Interval for saving the cache and retrying rejected registrations", "60s"),
            OptionSpec.Choice(
                "acknowledge", "Where a registration or check result must be before the response", "catalog", "catalog", "disk", "agent"),
            OptionSpec.List("config-file", "Consul client configuration file, JSON or HCL; may be repeated") with { Placeholder = "FILE" },
            OptionSpec.List("config-dir", "Directory of Consul client configuration files; may be repeated") with { Placeholder = "DIR" },
            OptionSpec.Flag("enable-script-checks", "Allow script checks through the HTTP API"),
            OptionSpec.Flag("leave-on-exit", "Deregister the node on shutdown; implied by --service"),
            OptionSpec.Text("service", "Register this service, for an agent that runs beside one app") with
            {
                Placeholder = "NAME",
                EnvironmentAliases = ["SERVICE_NAME"],
            },
            OptionSpec.Integer("service-port", "Port of --service, which gets a TCP check", null, 1, ushort.MaxValue),
            OptionSpec.List("discover", "Register a service's instances from a consul:// or dns:// source; may be repeated") with
            {
                Placeholder = "[NAMESPACE/]NAME=URL",
            },
            OptionSpec.Choice("mode", "edge adds offline KV writes and MQTT", "node", "node", "edge"),
            OptionSpec.Flag("offline-mode", "Edge: queue KV writes while no server is reachable", isOn: true),
            OptionSpec.Integer("queue-size", "Edge: maximum number of queued writes", 10_000, 1, 1_000_000),
            OptionSpec.Choice(
                "report-metrics", "Edge: add this agent's metrics to the servers' totals, or publish them there under its node name",
                "total", "total", "node", "off"),
            OptionSpec.Flag("mqtt-enabled", "Edge: connect to the MQTT broker; implied by --mqtt-broker"),
            OptionSpec.Text("mqtt-broker", "Edge: tcp://HOST[:PORT], or ssl:// for TLS", "tcp://localhost:1883") with
            {
                Placeholder = "URL",
            },
            OptionSpec.Text("mqtt-topic", "Edge: prefix of the device topics", "konsul/devices") with { Placeholder = "PREFIX" },
            OptionSpec.Integer("mqtt-qos", "Edge: QoS of the subscription", 1, 0, 2),
            OptionSpec.Text("mqtt-username", "Edge: user name for the broker"),
            OptionSpec.Secret("mqtt-password", "Edge: password for the broker"))
        .RequireValue("ca-cert", "issuer-root", LentRoutes.OptionName);
}
